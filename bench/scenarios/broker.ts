/** The load of `pairs` with no user online: one Publish stream sends, and one Subscribe stream receives. */
import { call, createUsers, mapParallel } from '../../tests/harness/users/accounts.ts';
import type { PublishTarget, SendLoad } from '../load/load.ts';
import type { BenchOptions } from '../options.ts';
import { buildSendLoad, toDirectTarget } from '../load/send-load.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

export async function prepareBroker(
  server: ServerUnderLoad,
  options: BenchOptions,
): Promise<SendLoad[]> {
  const target = await createTarget(server, options);
  const users = await createUsers(server.url, 'publisher', options.pairs);
  const recipients = await createUsers(server.url, 'recipient', options.pairs);
  const subscriptions = await mapParallel(options.pairs, async (pair) => {
    const path = `/v1/conversations/${toDirectTarget(recipients[pair])}/messages`;
    const { status, body } = await call(server.url, 'POST', path, {
      body: { body: { message: { text: { body: 'Hello' } } } },
      token: users[pair]?.accessToken ?? '',
    });
    if (status >= 300) throw new TypeError(`cannot start a DM: ${status} ${JSON.stringify(body)}`);
    return String(body['conversationId']);
  });
  const senders = subscriptions.map((id, user) => ({ user, targets: [id] }));
  const publish = { ...target, subscriptions };
  return [{ ...buildSendLoad(options, server), users, senders, publish }];
}

async function createTarget(
  server: ServerUnderLoad,
  options: BenchOptions,
): Promise<Pick<PublishTarget, 'address' | 'token'>> {
  if (options.tls) throw new TypeError('this scenario compares plaintext ports: omit --tls');
  const { grpc: address } = await server.runJsonCommand<{ grpc: string }>(['status']);
  return { address, token: await server.createServiceToken('broker,act_as') };
}
