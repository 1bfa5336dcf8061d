// @no-rerun
// @covers services/push platform/journal
/** Three push workers share the shards, and one is killed under load. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { encodeFocus } from '../../bench/load/frames.ts';
import { LoadClient } from '../../bench/load/load-client.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { query } from '../migration/external-postgres.ts';
import { PUSH_TRAFFIC_ENV, PushTraffic, type Reader } from '../system/push/push-traffic.ts';
import { RollingCluster } from '../upgrade/rolling-cluster.ts';
import { CURRENT_VERSION } from '../upgrade/versions.ts';

const IN_FLIGHT = 24;
const HOLDERS = `select distinct holder from parley_consumers.positions
  where consumer = 'push' and held_until > now()`;

describe('three push workers', () => {
  const cluster = new RollingCluster();
  const traffic = new PushTraffic(cluster);
  const clients: LoadClient[] = [];

  before(async () => {
    await cluster.start(CURRENT_VERSION, PUSH_TRAFFIC_ENV);
    await traffic.start(100);
    await traffic.waitForProgress();
    await waitFor(async () => (await query(cluster.postgresUrl, HOLDERS)).length === 3, 'workers');
  });
  after(async () => {
    for (const client of clients) client.close();
    await traffic.close();
    await cluster.remove();
  });

  /** Connects a new user to the first node. The device sends no receipts. */
  async function connect(name: string): Promise<[Reader, LoadClient]> {
    const reader = await traffic.createReader(name);
    const client = new LoadClient({ onRow: () => undefined, closed: () => undefined });
    clients.push(client);
    const { url } = cluster.nodes[0] ?? assert.fail();
    const webSocketUrls = [`${url.replace('http', 'ws')}/v1/ws`];
    await client.connect({ url, webSocketUrls }, reader, { marks: false });
    return [reader, client];
  }

  it('send exact badges', () => traffic.checkBadgesInPause());

  it('lose nothing when one is killed, and repeat no notification that was confirmed', async () => {
    const [[asleep], [active, client]] = [await connect('asleep'), await connect('active')];
    // These notifications wait for 30 seconds, so the next worker reads all later messages again.
    client.sendRaw(encodeFocus([]));
    await traffic.sendToEveryShard([active]);
    await traffic.waitForProgress();
    const confirmed = new Set(traffic.service.taken);
    const repeatedBefore = new Set(traffic.listRepeated());
    // These wait for five seconds, during which each worker saves its progress.
    await traffic.waitForPushes(await traffic.sendToEveryShard([asleep]));
    await traffic.sendToEveryShard([asleep]);

    const { service } = traffic;
    const answeredCount = service.taken.length;
    let answer = (): void => undefined;
    service.answersAfter = new Promise<void>((done) => (answer = done));
    await waitFor(() => service.taken.length >= answeredCount + IN_FLIGHT, 'requests in flight');
    await cluster.kill(cluster.nodes[2] ?? assert.fail());
    const unanswered = new Set(service.taken.slice(answeredCount));
    answer();
    await traffic.waitForProgress();
    await traffic.stop();
    await traffic.waitForPushes(traffic.incoming);
    await traffic.waitForPushes(
      traffic.incoming.filter(({ isRead }) => isRead),
      'read',
    );
    await traffic.checkBadges();
    await traffic.readAll();

    const repeated = traffic.listRepeated().filter((push) => !repeatedBefore.has(push));
    const inFlight = repeated.filter((push) => unanswered.has(push));
    process.stdout.write(
      `NOTE ${repeated.length} of ${traffic.incoming.length} notifications repeated, of which ${inFlight.length} were unanswered at the kill\n`,
    );
    assert.deepEqual(
      repeated.filter((push) => confirmed.has(push)),
      [],
    );
    assert.deepEqual(traffic.service.refused, []);
  });
});
