import assert from 'node:assert/strict';
import { before, describe, it } from 'mocha';
import { comparePositions } from '../../api/routines/search-parts.ts';
import type { SearchRequest } from '../../api/search/search-calls.ts';
import { BUCKET_MS } from '../../broker/conversation/header.ts';
import { encodeId } from '../../core/ids.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { AgedStore, type SentMessage } from './aged-store.ts';

const QUIET_CONVERSATIONS = 300;
const MONTHS = 24;
const STEPS_PER_MONTH = 6;
const MESSAGES_PER_STEP = 50;
const WORDS = ['apple', 'birch', 'cedar', 'dahlia', 'elder', 'fern', 'gorse', 'hazel'];
/** Every message has both words, in the other order. */
const MISSING_PHRASE = '"omega alpha"';

describe('a search through years of history', () => {
  const { unit } = seededRandom(deriveSeed(132));
  const roll = (sides: number): number => Math.floor(unit() * sides);
  const pickWord = (): string => WORDS[roll(1 + roll(WORDS.length))] ?? '';
  const createText = (): string =>
    `alpha ${pickWord()} ${pickWord()}${roll(300) === 0 ? ' quince' : ''} omega`;
  let store: AgedStore;
  const pickMessage = (): SentMessage => store.messages[roll(store.messages.length)] as SentMessage;

  /** Conversation 0 has three in ten messages. */
  function sendSome(count: number): Promise<readonly SentMessage[]> {
    return store.send(
      Array.from({ length: count }, () => ({
        place: roll(10) < 3 ? 0 : 1 + roll(QUIET_CONVERSATIONS),
        text: createText(),
        isOwn: roll(2) === 0,
        hasFile: roll(40) === 0,
      })),
    );
  }

  function scanAll(request: Partial<SearchRequest>): string[] {
    const { query = '', senderUserId, kind, fromTimeMs = 0, untilTimeMs = Infinity } = request;
    const terms = query.startsWith('"') ? [query.slice(1, -1)] : query.split(' ');
    return store.messages
      .filter(({ isDeleted, text }) => !isDeleted && terms.every((term) => text.includes(term)))
      .filter(({ sender }) => !senderUserId || encodeId('usr', sender) === senderUserId)
      .filter(({ hasFile }) => !kind || hasFile)
      .filter(({ timeMs }) => timeMs >= fromTimeMs && timeMs <= untilTimeMs)
      .sort((a, b) => comparePositions(b, a))
      .map(({ conversation, sequence }) => `${encodeId('cnv', conversation)} ${sequence}`);
  }

  before(async () => {
    store = await AgedStore.create();
    for (let step = 0; step < MONTHS * STEPS_PER_MONTH; step++) {
      const [edited, deleted] = await sendSome(MESSAGES_PER_STEP);
      await store.change(edited as SentMessage, createText());
      await store.change(deleted as SentMessage);
      await store.pass(BUCKET_MS / STEPS_PER_MONTH);
    }
    store.index();
  });

  it('reads about a month of messages for a page before a date', async () => {
    await store.restart();
    const { timeMs } = store.messages[store.messages.length / 2] as SentMessage;
    const request = { query: 'apple', untilTimeMs: timeMs };
    const { hits, work } = await store.search(request, 1);
    assert.deepEqual(hits, scanAll(request).slice(0, 20));
    const month = store.messages.length / MONTHS;
    assert.ok(work.messages < 2 * month && work.blocks < 2 * month, JSON.stringify(work));
    assert.ok(work.queries + work.keyRequests + work.seeks < 80, JSON.stringify(work));
    assert.equal(work.lookups, 1);
  });

  it('reads each message once for a phrase without a match, in short turns', async () => {
    await store.restart();
    const { hits, work } = await store.search({ query: MISSING_PHRASE });
    assert.deepEqual(hits, []);
    const { length } = store.messages;
    assert.ok(work.messages < 1.2 * length && work.blocks < length, JSON.stringify(work));
    assert.ok(work.queries + work.keyRequests + work.seeks < length / 8, JSON.stringify(work));
    assert.ok(work.partsPerTurn <= 128, JSON.stringify(work));
  });

  it('returns what a plain scan returns, also from 0.7.0 stores and after a shard split', async () => {
    // The unindexed rows of the busy conversation fill several scans, in two buckets.
    await sendSome(300);
    await store.pass(BUCKET_MS);
    await sendSome(300);
    const { shardCount } = store;
    for (let turn = 0; turn < 20; turn++) {
      if (turn % 10 === 9) await store.restart();
      store.isPrevious = turn === 1;
      store.shardCount = turn % 5 === 2 ? shardCount / 2 : shardCount;
      const query = [pickWord(), 'quince', `"${pickWord()} ${pickWord()}"`, 'hazel gorse'][
        turn % 4
      ];
      const monthMs = pickMessage().timeMs - (pickMessage().timeMs % BUCKET_MS);
      const untilTimeMs = roll(3) === 0 ? monthMs - roll(2) : pickMessage().timeMs;
      const request = {
        query: query ?? '',
        ...(roll(3) > 0 && { untilTimeMs }),
        ...(roll(3) === 0 && { fromTimeMs: pickMessage().timeMs }),
        ...(roll(4) === 0 && { senderUserId: encodeId('usr', pickMessage().sender) }),
        ...(roll(5) === 0 && { kind: 'file', query: '' }),
        pageSize: 1 + roll(100),
      };
      const expected = scanAll(request);
      const { hits } = await store.search(request, 4);
      const label = JSON.stringify(request);
      assert.deepEqual(hits, expected.slice(0, 4 * request.pageSize), label);
      if (expected.length > 100) continue;
      const best = await store.search({ ...request, order: 'best', pageSize: 100 });
      assert.deepEqual(best.hits.toSorted(), expected.toSorted(), label);
    }
  });
});
