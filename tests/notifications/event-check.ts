/** Compares the `notification-events` topic with the reference model, for a consumer that starts at the first row. */
import assert from 'node:assert/strict';
import { NO_ID } from '../../core/commands/command.ts';
import { encodeId } from '../../core/ids.ts';
import * as link from '../../proto/gen/parley/broker/v1/link_pb.ts';
import { LogSource } from '../../services/backend/events/log-source.ts';
import { NOTICES } from './push-workers.ts';
import { NotificationModel } from './reference-model.ts';
import { USERS, type Scenario } from './scenario.ts';

const LOGGED = {
  method: 'Link.Logged',
  request: link.LoggedQuerySchema,
  response: link.LoggedAnswerSchema,
} as const;

export async function checkEvents({ world, model, id }: Scenario): Promise<void> {
  const source = new LogSource({
    logs: { readLogged: (shard, range) => world.query(NO_ID, LOGGED, { shard, ...range }) },
    conversations: {
      queryNotices: (_, conversations, user = new Uint8Array(0)) =>
        world.query(NO_ID, NOTICES, { conversations, user }),
      getShard: () => 0,
      getConversation: () => assert.fail(),
      getRow: () => assert.fail(),
      listConversations: () => assert.fail(),
    },
    shards: 1,
    clock: world.node.time,
    timers: world.node.time,
  });
  const found: string[] = [];
  for (let next = { shard: 0, epoch: 0, position: 0 }, hasMore = true; hasMore;) {
    const page = await source.read('notification-events', next);
    for (const { key, data } of page.events)
      if (data['conversationId'] === encodeId('cnv', id)) found.push(`${key} ${data['sequence']}`);
    ({ next, hasMore } = page);
  }
  // The topic ignores account-wide settings and presence.
  const users = model.users.map((user) => ({
    ...user,
    accountLevel: 'all' as const,
    usesKeyword: false,
  }));
  const plain = new NotificationModel(model.type, model.isEncrypted, users);
  plain.messages.push(...model.messages);
  plain.online.clear();
  const expected = USERS.flatMap((raw, user) =>
    plain
      .listIncoming(user)
      .filter((message) => plain.notifies(user, message, 'server'))
      .map(({ sequence }) => `${encodeId('usr', raw)} ${sequence}`),
  );
  assert.deepEqual(found.sort(), expected.sort());
}
