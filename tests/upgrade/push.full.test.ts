// @requires git-history
// @no-rerun
// @covers services/push
/** Push notifications continue when their shards pass between a released version and this version. */
import assert from 'node:assert/strict';
import { after, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import {
  findRunningPostgres,
  formatPostgresUrl,
} from '../../platform/postgres/embedded-postgres.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { listReleasesSince, type Release } from '../../tools/releases.ts';
import { query } from '../migration/external-postgres.ts';
import { PUSH_TRAFFIC_ENV, PushTraffic } from '../system/push/push-traffic.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { RollingCluster } from './rolling-cluster.ts';
import { startVersion, waitForNewestLevel } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

describe('push notifications during an upgrade from 0.3.0', () => {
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

for (const release of listReleasesSince('0.4.0'))
  describe(`push notifications during a rolling upgrade from ${release.name}`, () =>
    testRollingUpgrade(release));

function testRollingUpgrade({ commit }: Release): void {
  const cluster = new RollingCluster();
  const traffic = new PushTraffic(cluster);
  after(async () => {
    await traffic.close();
    await cluster.remove();
  });

  it('all arrive, keep exact badges, and are retracted by the new version', async function () {
    // The test performs three consecutive restarts under load.
    this.timeout(1_200_000);
    await cluster.start(await extractRelease(commit), PUSH_TRAFFIC_ENV);
    await traffic.start(500);
    await traffic.waitForProgress();
    for (const node of cluster.nodes) {
      await cluster.restart(node, () => startVersion(node, CURRENT_VERSION));
      await traffic.waitForProgress();
      // Workers of both versions now share the counts.
      if (node === cluster.nodes[0]) await traffic.checkBadgesInPause();
    }
    for (const { url } of cluster.nodes) await waitForNewestLevel(url);
    await traffic.waitForProgress();
    await traffic.stop();
    await traffic.checkBadges();
    await traffic.readAll();
    await traffic.checkBadges();
    const { length } = traffic.listRepeated();
    process.stdout.write(`NOTE ${length} of ${traffic.incoming.length} notifications repeated\n`);
    assert.deepEqual(traffic.service.refused, []);
  });
}
