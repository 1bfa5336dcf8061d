import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { encodeUuid } from '../../../core/ids.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { LeaseLostError } from '../../../platform/jobs/lease.ts';
import type { ShardFailures } from '../../../platform/journal/contract.ts';
import { buildFilterCondition } from './bloom-filter.ts';
import type { IndexedPart, IndexProgress } from './contract.ts';
import { SearchIndexer } from './indexer.ts';
import { PartBuilder } from './part-builder.ts';
import { TokenHashes } from './token-hashes.ts';

type ConversationState = Awaited<
  ReturnType<ConstructorParameters<typeof SearchIndexer>[0]['journal']['readState']>
>;

const KEY = new Uint8Array(32).fill(1);
const CHAT = new Uint8Array(16).fill(5);

function createMessage(sequence: number, body: string): object {
  const content = { message: { text: { body }, attachments: [], fallback: '' } };
  return { sequence, timeMs: 1000 * sequence, senderUserId: 'usr_a', deleted: false, content };
}

/** A conversation that the store returns in pages of `page` messages. */
function createFixture(messages: object[], page: number) {
  const parts: IndexedPart[] = [];
  const known = new Map<string, IndexProgress>();
  const forgotten: number[] = [];
  let isUnavailable = false;
  const changed: object[] = [];
  const time = new VirtualTime();
  const seen = { isCalm: false, puts: 0, rests: [] as number[] };
  const meanwhile = { reading: (): void => undefined, resting: (): void => undefined };
  const journal: ConstructorParameters<typeof PartBuilder>[0] = {
    readState: (conversation, { through, changesThrough }) => {
      if (isUnavailable && conversation === CHAT)
        return Promise.reject(new ParleyError('SHARD_UNAVAILABLE', 'no leader'));
      time.skip(10);
      meanwhile.reading();
      const changes = changesThrough < messages.length ? changed.splice(0) : [];
      const some = messages.slice(through, through + page);
      const hasMore = through + page < messages.length;
      const answer = {
        messages: [...changes, ...some],
        through: through + some.length,
        changesThrough: messages.length,
        conversation: { head: messages.length },
        first: 1,
        hasMore,
      };
      return Promise.resolve(answer as unknown as ConversationState);
    },
  };
  const indexer = new SearchIndexer({
    tables: {
      through: () => Promise.resolve(known),
      trim: () => Promise.resolve([]),
      put: ({ parts: added, through, stale, continued }) => {
        if (continued.some((one) => !known.has(encodeUuid(one)))) return Promise.resolve(false);
        seen.puts++;
        const kept = parts.filter(({ block }) => !stale.some((one) => one.block === block));
        parts.splice(0, parts.length, ...kept, ...added);
        for (const one of through) known.set(encodeUuid(one.conversation), one);
        return Promise.resolve(true);
      },
    },
    journal,
    builder: new PartBuilder(journal, new TokenHashes(KEY)),
    readLog: () => assert.fail('these changes have no heads'),
    upgrade: () => Promise.resolve(false),
    resetPosition: (shard) => {
      forgotten.push(shard);
      return Promise.resolve();
    },
    throttle: async (workedMs) => {
      seen.rests.push(workedMs);
      meanwhile.resting();
    },
    isIdle: () => seen.isCalm,
    clock: time,
  });
  const take = (epoch = 1): Promise<ShardFailures> =>
    indexer.process([{ shard: 3, epoch, since: 0, conversations: [CHAT], firstRows: [] }]);
  const remove = (sequence: number): void => {
    const gone = { ...messages[sequence - 1], deleted: true, content: undefined };
    messages[sequence - 1] = gone;
    changed.push(gone);
    // The deletion adds a row of its own.
    messages.push({ sequence: messages.length + 1 });
  };
  const clear = (): void => {
    parts.length = 0;
    known.clear();
  };
  const leave = (): boolean => (isUnavailable = true);
  return { parts, take, remove, indexer, forgotten, leave, clear, time, seen, meanwhile };
}

function createMessages(count: number, after = 0): object[] {
  return Array.from({ length: count }, (_, i) => createMessage(after + i + 1, 'word'));
}

function countRows(parts: readonly IndexedPart[]): number {
  return parts.reduce((sum, { first, last }) => sum + last - first + 1, 0);
}

/** Evaluates the SQL condition of a query that has a single form. */
function mayContain({ filter }: IndexedPart, query: string, key = KEY): boolean {
  const condition = buildFilterCondition(new TokenHashes(key).hashQuery(`"${query}"`, []));
  return [...condition.matchAll(/(\d+) % bits/g)].every(([, probe]) => {
    const bit = Number(probe) % (filter.length * 8);
    return ((filter[bit >> 3] ?? 0) & (1 << (bit & 7))) !== 0;
  });
}

describe('the message index', () => {
  it('lets the event loop run between the conversations of a step', async () => {
    const { indexer, seen } = createFixture(createMessages(3), 40);
    const conversations = Array.from({ length: 8 }, (_, i) => new Uint8Array(16).fill(i));
    const indexing = indexer.process([
      { shard: 3, epoch: 1, since: 0, conversations, firstRows: [] },
    ]);
    for (let i = 1; i < conversations.length; i++) await setImmediate();
    assert.equal(seen.puts, 0);
    await indexing;
    assert.equal(seen.puts, 1);
  });

  it('contains every message once, in parts that end with their block, with no plaintext words', async () => {
    const texts = Array.from({ length: 150 }, (_, i) => createMessage(i + 1, `needle number ${i}`));
    const { parts, take } = createFixture(texts, 40);
    assert.equal((await take()).size, 0);
    const found = parts.filter((part) => mayContain(part, 'needle'));
    assert.deepEqual(found, parts);
    assert.equal(countRows(parts), 150);
    for (const { block, first, last } of parts)
      assert.ok(Math.floor(first / 64) === block && Math.floor(last / 64) === block);
    assert.ok(!parts.some((part) => mayContain(part, 'needle', new Uint8Array(32))));
    assert.equal((await take()).size, 0);
    assert.equal(found.length, parts.length, 'nothing is new');
  });

  it('drops a deleted message entirely and keeps the messages around it', async () => {
    const texts = Array.from({ length: 100 }, (_, i) => createMessage(i + 1, `n${i + 1}x${i + 1}`));
    const { parts, take, remove } = createFixture(texts, 40);
    await take();
    remove(70);
    await take();
    const has = (n: number): boolean => parts.some((part) => mayContain(part, `n${n}x${n}`));
    assert.deepEqual([70, 69, 71, 1, 99].map(has), [false, true, true, true, true]);
    assert.equal(countRows(parts), 100, 'no row is in two parts');
  });

  it('merges the parts of messages that arrive one at a time', async () => {
    const texts: object[] = [];
    const { parts, take } = createFixture(texts, 40);
    for (let sequence = 1; sequence <= 130; sequence++) {
      texts.push(createMessage(sequence, 'word'));
      await take();
      assert.equal(countRows(parts), sequence);
    }
    assert.ok(parts.length <= 7, `${parts.length} parts`);
  });

  it('reads large appends only once', async () => {
    const texts: object[] = [];
    const { take, meanwhile } = createFixture(texts, 40);
    let reads = 0;
    meanwhile.reading = () => {
      reads++;
    };
    for (let sequence = 1; sequence <= 70; sequence++) {
      texts.push(createMessage(sequence, 'word '.repeat(500)));
      await take();
    }
    assert.equal(reads, 70);
  });

  it('splits a block of long messages, so that every filter fits into a database page', async () => {
    const han = (n: number): string => String.fromCodePoint(0x4e00 + (n % 20_000));
    const long = (i: number): string => Array.from({ length: 6000 }, (_, n) => han(i + n)).join('');
    const { parts, take } = createFixture(
      [createMessage(1, long(0)), createMessage(2, long(1))],
      40,
    );
    await take();
    assert.deepEqual(
      parts.map(({ filter }) => filter.length),
      [7000, 7000],
    );
    assert.ok(parts.every((part) => mayContain(part, han(70) + han(71))));
  });

  it('reindexes a whole conversation after a backup is restored', async () => {
    const { parts, take, indexer, forgotten } = createFixture([createMessage(1, 'one')], 10);
    await take();
    await take(2);
    assert.equal(parts.length, 2);
    await indexer.onEpochChange(3);
    assert.deepEqual(forgotten, [3]);
  });

  it('pauses after each page and reports its lag in the meantime', async () => {
    const { take, indexer, time, seen, meanwhile } = createFixture(createMessages(100), 40);
    const lags = [indexer.lagMs];
    meanwhile.resting = () => {
      time.skip(990);
      lags.push(indexer.lagMs);
    };
    await take();
    assert.deepEqual(seen.rests, [10, 10, 10]);
    assert.deepEqual(lags, [undefined, 1000, 2000, 3000]);
    await indexer.onRoundEnd(false, time.nowMs());
    assert.equal(indexer.lagMs, 3000);
    await indexer.onRoundEnd(true, time.nowMs() - 20);
    assert.equal(indexer.lagMs, 20);
    seen.isCalm = true;
    time.skip(25_000);
    await indexer.onRoundEnd(false, time.nowMs());
    assert.equal(indexer.lagMs, 0, 'time in which nothing happened is no lag');
  });

  it('resumes after an interruption at any page', async () => {
    const { parts, take, meanwhile } = createFixture(createMessages(100), 40);
    meanwhile.resting = () => {
      throw new LeaseLostError();
    };
    await assert.rejects(take(), LeaseLostError);
    assert.equal(countRows(parts), 40);
    meanwhile.resting = () => undefined;
    await take();
    assert.equal(countRows(parts), 100);
  });

  it('switches to other conversations while one grows faster than it can be read', async () => {
    const texts = createMessages(100);
    const { parts, take, meanwhile } = createFixture(texts, 40);
    meanwhile.resting = () => void texts.push(...createMessages(100, texts.length));
    await take();
    assert.equal(countRows(parts), 120);
    meanwhile.resting = () => undefined;
    await take();
    assert.equal(countRows(parts), 400);
  });

  it('writes nothing for a conversation in which only markers moved', async () => {
    const { take, seen } = createFixture(createMessages(3), 40);
    await take();
    await take();
    assert.equal(seen.puts, 1);
  });

  it('fully indexes a conversation that was being read when the index was cleared', async () => {
    const { parts, take, clear, seen, meanwhile } = createFixture(createMessages(100), 40);
    meanwhile.reading = () => {
      if (seen.rests.length === 1) clear();
    };
    await take();
    assert.equal(countRows(parts), 100);
  });

  it('writes several shards in one transaction, and goes on if one of them has no leader', async () => {
    const texts = createMessages(1);
    const { indexer, parts, seen, leave } = createFixture(texts, 10);
    const changes = [CHAT, CHAT.with(0, 1), CHAT.with(0, 2)].map((conversation, shard) => ({
      shard,
      epoch: 1,
      since: 0,
      conversations: [conversation],
      firstRows: [],
    }));
    await indexer.process(changes);
    assert.deepEqual([seen.puts, countRows(parts)], [1, 3]);
    leave();
    texts.push(...createMessages(1, 1));
    assert.deepEqual([...(await indexer.process(changes)).keys()], [0]);
    assert.equal(countRows(parts), 5);
  });

  it('defers a shard that has no leader', async () => {
    const { take, leave } = createFixture([createMessage(1, 'one')], 10);
    leave();
    assert.deepEqual([...(await take())], [[3, 'no leader']]);
  });
});
