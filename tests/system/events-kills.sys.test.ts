/**
 * The server is killed again and again while people write and a service reads. Whatever was acknowledged is in the topic:
 * for the service that read all the time, for a webhook, and for a service that comes later.
 * `KILLS=100` kills more often than the usual test.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { after, before, describe, it } from 'mocha';
import { addWebhook, serviceToken, TopicReader, type Event } from './events-kit.ts';
import { until } from './life-kit.ts';
import { Somebody, type Json } from './push-people.ts';
import { ServerUnderTest } from './server-under-test.ts';

const KILLS = Number(process.env['KILLS'] ?? 5);
const PAIRS = 8;
const BETWEEN_MS = 1_500;
const KILL_MS_MAX = 60_000;
const TOPIC = 'message-events';

describe('topics of a server that is killed under load', () => {
  const server = new ServerUnderTest({
    env: {
      PARLEY_REQUEST_RATE: '1000000',
      PARLEY_WEBHOOK_PRIVATE: 'on',
      // The writers renew no tokens, and many kills take longer than one holds.
      PARLEY_ACCESS_TOKEN_TTL_MS: '86400000',
    },
  });
  const posted: Event[] = [];
  const receiver = createServer((request, response) => {
    json(request).then(
      (event) => {
        posted.push(event as Event);
        response.end();
      },
      // Its sender was killed in the middle of it.
      () => response.destroy(),
    );
  });
  const acknowledged = new Set<string>();
  let token = '';
  let isOver = false;

  before(async () => {
    await server.start();
    token = await serviceToken(server, 'events:read');
    // A connection that it closed under a request would let later events pass that one.
    receiver.keepAliveTimeout = 0;
    await once(receiver.listen(0, '127.0.0.1'), 'listening');
    await addWebhook(server, `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`, TOPIC);
  });
  after(async () => {
    await server.remove();
    receiver.close();
    receiver.closeAllConnections();
  });

  /** Again until it is answered: the server may be dead. */
  async function answered<T extends object>(ask: () => Promise<T>): Promise<T> {
    for (;;) {
      const answer = await ask().catch(() => undefined);
      if (answer !== undefined && !('reason' in answer)) return answer;
      await sleep(100);
    }
  }

  async function talk(writer: Somebody, reader: Somebody): Promise<void> {
    while (!isOver) {
      const id = randomUUID();
      const to = `direct:${reader.userId}`;
      const sent = await answered<Json>(() => writer.write(to, id, id));
      acknowledged.add(String(sent['messageId']));
    }
  }

  /** Reads until nothing comes any more, with a commit behind each page. */
  async function follow(group: string, from: string): Promise<readonly Event[]> {
    const reader = new TopicReader(server.url, token, group);
    const found: Event[] = [];
    for (let isLast = false; ; ) {
      const page = await answered(() => reader.read(TOPIC, { waitMs: '1000', from }));
      found.push(...(page.events ?? []));
      await answered(async () => ({ status: await reader.commit(TOPIC, page.position) }));
      if (isLast && page.events === undefined) return found;
      isLast = isOver;
    }
  }

  function judge(events: readonly Event[]): void {
    const sent = events.filter(({ type }) => type === 'message_sent');
    const told = new Set(sent.map(({ data }) => data['messageId']));
    const lost = [...acknowledged].filter((messageId) => !told.has(messageId));
    assert.deepEqual(lost, [], `${lost.length} of ${acknowledged.size} messages are not told`);
    const last = new Map<string, { sequence: number; ids: Set<string> }>();
    for (const { key, eventId, data } of sent) {
      const known = last.get(key) ?? { sequence: 0, ids: new Set<string>() };
      last.set(key, known);
      if (known.ids.has(eventId)) continue;
      known.ids.add(eventId);
      assert.equal(Number(data['sequence']), known.sequence + 1, 'in order and without a hole');
      known.sequence++;
    }
  }

  it('R177 every acknowledged message is told, in order and under one id', async function () {
    this.timeout(120_000 + KILLS * KILL_MS_MAX);
    const people = await Promise.all(
      Array.from({ length: PAIRS * 2 }, (_, i) => new Somebody(server.url, `writer${i}`).signUp()),
    );
    const following = follow('archive', 'earliest');
    const talking = people
      .slice(0, PAIRS)
      .map((writer, i) => talk(writer, people[i + PAIRS] as Somebody));
    for (let kill = 0; kill < KILLS; kill++) {
      await sleep(BETWEEN_MS);
      await (kill % 2 === 0 ? server.kill() : server.killAll());
      await server.start();
    }
    await sleep(BETWEEN_MS);
    isOver = true;
    await Promise.all(talking);
    judge(await following);
    const late = await follow('late', 'earliest');
    judge(late);
    const idsOf = (events: readonly Event[]): ReadonlySet<string> =>
      new Set(events.map(({ eventId }) => eventId));
    const all = idsOf(late);
    await until(() => idsOf(posted).size >= all.size, 'the webhook', KILLS * KILL_MS_MAX);
    judge(posted);
    assert.deepEqual(idsOf(posted), all);
    assert.ok(acknowledged.size > KILLS * PAIRS, `only ${acknowledged.size} messages`);
  });
});
