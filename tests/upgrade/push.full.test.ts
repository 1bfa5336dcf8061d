// @requires git-history
// @no-rerun
// @covers services/push
/** Push notifications continue when their shards pass between version 0.3.0 and this version. */
import assert from 'node:assert/strict';
import { after, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import {
  findRunningPostgres,
  formatPostgresUrl,
} from '../../platform/postgres/embedded-postgres.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { query } from '../migration/external-postgres.ts';
import { RestUser } from '../system/rest-user.ts';
import { ServerUnderTest } from '../system/server-under-test.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

describe('push notifications during an upgrade', () => {
  const service = new FakeWebPush();
  const server = new ServerUnderTest({ env: { PARLEY_PUSH_PRIVATE: 'on', PARLEY_SHARDS: '2' } });
  after(async () => {
    await server.remove();
    await service.stop();
  });

  async function count(from: string): Promise<number> {
    const url = formatPostgresUrl(findRunningPostgres(server.dataDir) ?? assert.fail());
    return (await query(url, `select from parley_push.${from}`)).length;
  }

  it('are sent once, counted and retracted across a held upgrade, a rollback and the finish', async () => {
    const old = await extractRelease('e89b1c86');
    await service.start();
    server.command = old;
    await server.start();
    const ana = await new RestUser(server.url, 'ana').signUp();
    const ben = await new RestUser(server.url, 'ben').signUp();
    await ben.registerPush(service.subscribe(), 'full', 'unified');
    const expected: unknown[] = [];
    const expectPush = async (...push: unknown[]): Promise<void> => {
      expected.push(push);
      await waitFor(() => service.taken.length >= expected.length, push.join(' '));
      const taken = service.taken.map(({ payload: { kind, sequence, badge } }) => [
        kind,
        sequence,
        badge,
      ]);
      assert.deepEqual(taken, expected);
    };
    const { conversationId } = await ana.sendText(`direct:${ben.userId}`, 'first');
    let sequence = 1;
    await expectPush('message', sequence, 1);
    const readAndSend = async (): Promise<void> => {
      await ben.request('POST', '/v1/receipts', { read: [{ conversationId, sequence }] });
      await expectPush('read', sequence, 0);
      await ana.sendText(`direct:${ben.userId}`, 'next');
      await expectPush('message', ++sequence, 1);
    };
    for (const [version, upgrade] of [
      [CURRENT_VERSION, 'hold'],
      [old, 'hold'],
      [CURRENT_VERSION, 'finish'],
    ] as const) {
      await waitFor(
        async () => (await count("deliveries where state = 'sending'")) === 0,
        'the responses',
      );
      await server.kill();
      server.command = version;
      await server.start({ PARLEY_UPGRADE: upgrade });
      await readAndSend();
      if (upgrade === 'hold') assert.equal(await count('rounds'), 0);
    }
    await waitFor(() => readAndSend().then(async () => (await count('rounds')) > 1), 'rounds');
  });
});
