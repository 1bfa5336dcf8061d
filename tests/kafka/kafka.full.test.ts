// @requires jdk maven openssl
// @no-rerun
// @covers services/backend/kafka services/backend/events
/** Checks that all events reach a real Kafka (R177) as CloudEvents and in order, regardless of which process is killed. */
import assert from 'node:assert/strict';
import { Consumer, stringDeserializers } from '@platformatic/kafka';
import { after, before, describe, it } from 'mocha';
import { fetchMetric } from '../harness/metrics-page.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { parseKafkaUrl } from '../../platform/outbound/kafka-url.ts';
import { checkKafka } from '../../services/backend/kafka/tcp-producer.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import {
  KILL_TEST_SETTINGS,
  KILLS,
  KILLS_MS_MAX,
  KillsUnderLoad,
} from '../system/events/events-kills.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { SplitTraffic } from '../system/operations/split-traffic.ts';
import { KafkaUnderTest } from './kafka-under-test.ts';

const TOPIC = 'test.message-events';
const WAIT_MS = 60_000;
/** The timeout is generous because the machine may be shared. */
const START_MS_MAX = 180_000;
/** Kafka is slow to start, so long runs only kill it on every Nth server kill. */
const KAFKA_KILLED_EACH = 15;

interface ConsumedRecord {
  readonly key: string;
  readonly value: Readonly<Record<string, string>>;
  readonly headers: Readonly<Record<string, string>>;
}

describe('events in Kafka', function () {
  this.timeout(500_000);
  const kafka = new KafkaUnderTest();
  let server: ServerUnderTest;
  let [ana, bob] = [new RestUser('', ''), new RestUser('', '')];

  before(async () => {
    // Disable auto-creation, as Amazon MSK does, so that Parley has to create its topics.
    await kafka.prepare('auto.create.topics.enable=false');
    await kafka.start();
    server = new ServerUnderTest({
      env: { ...KILL_TEST_SETTINGS, PARLEY_SHARDS: '8', PARLEY_KAFKA_URL: kafka.url },
    });
    await server.start({}, START_MS_MAX);
    ana = await new RestUser(server.url, 'ana').signUp();
    bob = await new RestUser(server.url, 'bob').signUp();
    // The first event shows that Parley is reading its topics. Earlier events are not copied.
    let sent = 0;
    await waitFor(
      async () => {
        await ana.sendText(`direct:${bob.userId}`, `hello ${++sent}`);
        return (
          (await fetchMetric(server.url, 'parley_kafka_events_total')) > 0 &&
          (await everything().catch(() => [])).length > 0
        );
      },
      'the first event',
      { timeoutMs: WAIT_MS },
    );
  });
  after(async () => {
    await server?.remove();
    await kafka.remove();
  });

  /** Returns all events in the topic, in partition order. */
  async function everything(): Promise<readonly ConsumedRecord[]> {
    const consumer = new Consumer({
      ...{ clientId: 'test', groupId: `test-${Date.now()}`, bootstrapBrokers: [kafka.address] },
      ...{ deserializers: stringDeserializers },
    });
    const got: ConsumedRecord[] = [];
    try {
      const stream = await consumer.consume({
        topics: [TOPIC],
        mode: 'earliest',
        maxWaitTime: 200,
      });
      stream.on('data', ({ key, value, headers }) =>
        got.push({
          key,
          value: JSON.parse(value) as ConsumedRecord['value'],
          headers: Object.fromEntries(headers),
        }),
      );
      // The topic is neither compacted nor trimmed, so the sum of its end offsets is the number of events.
      const ends = (await consumer.listOffsets({ topics: [TOPIC] })).get(TOPIC) ?? [];
      const count = ends.reduce((sum, end) => sum + Number(end), 0);
      await waitFor(() => got.length >= count, `${count} events`, { timeoutMs: WAIT_MS });
      await stream.close();
    } finally {
      await consumer.close(true);
    }
    return got;
  }

  /** Sends `count` messages and runs `meanwhile` partway through. Returns the message ids. */
  async function write(count: number, meanwhile: () => Promise<void>): Promise<readonly string[]> {
    const ids: string[] = [];
    let doing: Promise<void> | undefined;
    for (let i = 0; i < count; i++) {
      if (i === count / 2) doing = meanwhile();
      const { messageId } = await ana.sendText(`direct:${bob.userId}`, `number ${i}`);
      ids.push(String(messageId));
    }
    await doing;
    return ids;
  }

  async function haveAll(ids: readonly string[]): Promise<void> {
    let found: readonly string[] = [];
    const isThere = async (): Promise<boolean> => {
      found = (await everything()).map(({ value }) => value['messageId'] ?? '');
      return ids.every((id) => found.includes(id));
    };
    await waitFor(isThere, 'all events', { timeoutMs: WAIT_MS });
    // If an event is duplicated, only its first occurrence counts.
    assert.deepEqual(
      [...new Set(found)].filter((id) => ids.includes(id)),
      ids,
      'in their order',
    );
  }

  it('an event is a CloudEvent keyed by its conversation', async () => {
    let got: readonly ConsumedRecord[] = [];
    await waitFor(async () => (got = await everything()).length > 0, 'an event', {
      timeoutMs: WAIT_MS,
    });
    const [first] = got;
    assert.ok(first !== undefined);
    const { conversationId, senderUserId, content = '' } = first.value;
    assert.equal(first.key, conversationId);
    assert.equal(senderUserId, ana.userId);
    assert.match(content, /^hello \d+$/);
    const { ce_id: id = '', ce_time: time = '', ...headers } = first.headers;
    assert.match(id, /^evt_/);
    assert.ok(Math.abs(Date.parse(time) - Date.now()) < 600_000, time);
    assert.deepEqual(headers, {
      ce_specversion: '1.0',
      ce_source: '/parley',
      ce_type: 'parley.message-events.message_sent',
      ce_partitionkey: conversationId,
      'content-type': 'application/json',
    });
  });

  it('the connection check reports what is wrong with a URL', async () => {
    const check = async (url: string): Promise<string> =>
      Object.values((await checkKafka(parseKafkaUrl(url), WAIT_MS)) ?? ['ok']).join('; ');
    const cases: [string, RegExp][] = [
      [kafka.url, /^ok$/],
      [kafka.url.replace('s%40cret', 'wrong'), /invalid credentials.*check the user, password/],
      [kafka.url.replace('scram-sha-512', 'plain'), /UNSUPPORTED_SASL_MECHANISM.*sasl=/],
      [kafka.url.replace(/&ca=.*/, ''), /certificate is not trusted.*add ca=/],
      [`${kafka.url}.missing`, /ENOENT.*check the ca= file/],
      [kafka.url.replace('kafkas:', 'kafka:'), /kafkas:\/\/ for TLS/],
      [kafka.url.replace('parley:s%40cret@', ''), /a user and password for SASL/],
    ];
    for (const [url, expected] of cases) assert.match(await check(url), expected);
  });

  it('each event arrives once and in order during a shard split', async () => {
    const traffic = new SplitTraffic(server.url, 1);
    await traffic.prepare(8);
    await traffic.sendDuring(async () => {
      const { output } = await new BackupRunner(server).run([
        'shard',
        'split',
        '--to',
        '16',
        '--yes',
      ]);
      assert.match(output, /now 16 shards/);
    });
    const records = await waitFor(
      async () => {
        const found = (await everything()).filter(({ key }) => traffic.busy.includes(key));
        return found.length >= traffic.sent.length ? found : undefined;
      },
      'all events',
      { timeoutMs: WAIT_MS },
    );
    for (const group of traffic.busy)
      assert.deepEqual(
        records.filter(({ key }) => key === group).map(({ value }) => value['content']),
        traffic.sent.filter((one) => one.group === group).map(({ id }) => `traffic ${id}`),
      );
  });

  it('events are queued while Kafka is unavailable', async () => {
    const ids = await write(20, () => kafka.kill());
    await kafka.start();
    await haveAll(ids);
  });

  it('after kills, Kafka has the same history that a webhook and a gRPC stream received', async function () {
    this.timeout(KILLS_MS_MAX);
    const messages = await new KillsUnderLoad(server, {
      name: 'Kafka',
      isConsuming: async () => (await fetchMetric(server.url, 'parley_kafka_events_total')) > 0,
      whileDown: async (kill) => {
        if ((kill + 1) % KAFKA_KILLED_EACH !== 0) return;
        await kafka.kill();
        await kafka.start();
      },
      listEvents: async () =>
        (await everything()).map(({ key, value: data, headers }) => {
          const { ce_id: eventId = '', ce_type: type = '' } = headers;
          return { eventId, type: type.replace('parley.message-events.', ''), key, data };
        }),
    }).run();
    process.stdout.write(`      ${KILLS} kills, ${messages} messages\n`);
  });
});
