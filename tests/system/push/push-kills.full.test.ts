// @no-rerun
// @covers services/push
/**
 * Kills the server repeatedly while users are sending messages. Afterward, every offline user must have been notified
 * of the newest message, and the restarted server must not have sent any notifications for messages that were read
 * before the kill.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { IS_SOAK } from '../../../core/testing/soak.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { FakeWebPush } from '../../../services/push/testing/fake-web-push.ts';
import { RestUser, type Json } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const PAIRS = 8;
const KILLS = IS_SOAK ? 8 : 2;
const MESSAGES_BETWEEN_KILLS = 8;
/** Long enough for a killed worker's claim to expire. */
const SETTLED_MS = 120_000;

interface Pair {
  readonly writer: RestUser;
  readonly reader: RestUser;
  readonly endpoint: string;
  /** Whether the recipient reads incoming messages on another device. */
  readonly isReading: boolean;
  conversationId: string;
  last: number;
  /** The highest sequence number for which the server has acknowledged a read marker. */
  readThrough: number;
}

describe('notifications from a server that is killed under load', () => {
  const service = new FakeWebPush();
  const server = new ServerUnderTest({ env: { PARLEY_PUSH_PRIVATE: 'on' } });
  const pairs: Pair[] = [];
  let isOver = false;

  before(async () => {
    await service.start();
    await server.start();
    for (let i = 0; i < PAIRS; i++) {
      const writer = await new RestUser(server.url, `writer${i}`).signUp();
      const reader = await new RestUser(server.url, `reader${i}`).signUp();
      const subscription = service.subscribe();
      await reader.registerPush(subscription);
      const { endpoint } = subscription;
      const isReading = i % 2 === 1;
      const at = { conversationId: '', last: 0, readThrough: 0 };
      pairs.push({ writer, reader, endpoint, isReading, ...at });
    }
  });
  after(async () => {
    await server.remove();
    await service.stop();
  });

  /** Retries until the request succeeds, because the server may be down. */
  async function answered(request: () => Promise<Json>): Promise<Json> {
    return waitFor(
      async () => {
        const answer = await request().catch(() => undefined);
        return Number(answer?.['status']) < 300 && answer;
      },
      'the server to accept a request',
      { timeoutMs: 120_000 },
    );
  }

  async function sendMessages(pair: Pair): Promise<void> {
    while (!isOver) {
      const id = randomUUID();
      const to = `direct:${pair.reader.userId}`;
      const sent = await answered(() => pair.writer.sendText(to, id, id));
      pair.conversationId = String(sent['conversationId']);
      pair.last = Number(sent['sequence']);
      if (pair.isReading) {
        const { conversationId, last: sequence } = pair;
        const read = [{ conversationId, sequence }];
        await answered(() => pair.reader.request('POST', '/v1/receipts', { read }));
        pair.readThrough = sequence;
      }
      await deliberatePause(150 + 20 * pairs.indexOf(pair), 'paces the load');
    }
  }

  it('report the newest message to offline users, but not to users who have read it', async () => {
    const talking = Promise.all(pairs.map(sendMessages));
    const progress = async (): Promise<void> => {
      const targets = pairs.map(({ last }) => last + MESSAGES_BETWEEN_KILLS);
      await waitFor(
        () => pairs.every(({ last }, i) => last >= (targets[i] ?? 0)),
        'more messages from every pair',
        { timeoutMs: SETTLED_MS },
      );
    };
    const restarts: { readonly readThrough: readonly number[]; readonly firstPush: number }[] = [];
    for (let kill = 0; kill < KILLS; kill++) {
      await progress();
      const readThrough = pairs.map((pair) => pair.readThrough);
      await (kill % 2 === 0 ? server.kill() : server.killAll());
      await server.start();
      restarts.push({ readThrough, firstPush: service.taken.length });
    }
    await progress();
    isOver = true;
    await talking;
    const getPushedSequences = ({ endpoint }: Pair, firstPush = 0): number[] =>
      service.taken
        .slice(firstPush)
        .filter((push) => push.endpoint === endpoint && push.payload['kind'] === 'message')
        .map(({ payload }) => Number(payload['sequence']));
    const offline = pairs.filter(({ isReading }) => !isReading);
    const newestNotified = (): Promise<boolean> =>
      waitFor(
        () => offline.every((pair) => getPushedSequences(pair).at(-1) === pair.last),
        'a notification of the newest message for everybody who is away',
        { timeoutMs: SETTLED_MS },
      );
    await newestNotified();
    // Send one more round of messages. Their notifications arrive after any that are still in flight.
    for (const pair of offline) {
      const sent = await answered(() => pair.writer.sendText(pair.conversationId, 'last'));
      pair.last = Number(sent['sequence']);
    }
    await newestNotified();
    for (const [i, pair] of pairs.entries()) {
      for (const { readThrough, firstPush } of restarts) {
        const stale = getPushedSequences(pair, firstPush).filter(
          (sequence) => sequence <= (readThrough[i] ?? 0),
        );
        assert.deepEqual(
          stale,
          [],
          `${pair.reader.name} was notified of messages read before a kill`,
        );
      }
      const pushed = getPushedSequences(pair);
      const doubles = pushed.length - new Set(pushed).size;
      assert.ok(doubles <= KILLS, `${doubles} notifications twice for ${pair.reader.name}`);
    }
    assert.deepEqual(service.refused, []);
  });

  it('are sent after a kill that comes between recording a round and sending it', async () => {
    // A push service that has not responded yet receives only a few requests at once.
    const slow = new FakeWebPush();
    let answer = (): void => undefined;
    slow.answersAfter = new Promise<void>((done) => (answer = done));
    await slow.start();
    try {
      const users = pairs.flatMap(({ writer, reader }) => [writer, reader]);
      for (const user of users) await user.registerPush(slow.subscribe());
      const sender = await new RestUser(server.url, 'announcer').signUp();
      const members = users.map(({ userId }) => userId);
      const group = { requestId: randomUUID(), name: 'All', members };
      const { conversationId } = await sender.request('POST', '/v1/conversations', group);
      await sender.sendText(String(conversationId), 'news');
      const countNotified = (): number => {
        const pushes = slow.taken.filter(
          ({ payload }) => payload['conversationId'] === conversationId,
        );
        return new Set(pushes.map(({ endpoint }) => endpoint)).size;
      };
      await waitFor(() => countNotified() > 0, 'the first notification');
      await server.kill();
      assert.ok(countNotified() < users.length);
      answer();
      await server.start();
      await waitFor(() => countNotified() === users.length, 'the rest', { timeoutMs: SETTLED_MS });
    } finally {
      answer();
      await slow.stop();
    }
  });
});
