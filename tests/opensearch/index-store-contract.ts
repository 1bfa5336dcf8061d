/** The tests that every IndexStore must pass. They drive the store through the real indexer. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { it } from 'mocha';
import { NO_ID } from '../../core/commands/command.ts';
import { BODY_KIND, encodeRow } from '../../core/commands/row.ts';
import { getCodec, type Plain } from '../../proto/codec.ts';
import { LoggedAnswerSchema, type LoggedAnswer } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { buildFilter } from '../../services/indexes/search/bloom-filter.ts';
import type { IndexStore, PartMatch, SearchScope } from '../../services/indexes/search/contract.ts';
import { SearchIndexer } from '../../services/indexes/search/indexer.ts';
import { PartBuilder, type ConversationState } from '../../services/indexes/search/part-builder.ts';
import { compareNewestFirst } from '../../services/indexes/search/search-scope.ts';
import { TokenHashes } from '../../services/indexes/search/token-hashes.ts';

export interface StoreUnderTest {
  readonly store: IndexStore;
  readonly encode: typeof buildFilter;
  readonly refresh: () => Promise<void>;
}

const HASHES = new TokenHashes(new Uint8Array(32));

/** An in-memory conversation. The time of row n is n seconds. */
export class IndexedConversation {
  readonly id: Uint8Array = new Uint8Array(randomBytes(16));
  firstKept = 1;
  readonly #subject: StoreUnderTest;
  readonly #rows: { body?: string | undefined; changedBy: number }[] = [];
  /** Each row's text as it was sent, or undefined for an edit or a deletion. */
  readonly #logged: (string | undefined)[] = [];

  constructor(subject: StoreUnderTest) {
    this.#subject = subject;
  }

  send(...texts: readonly string[]): this {
    this.#logged.push(...texts);
    this.#rows.push(...texts.map((body) => ({ body, changedBy: 0 })));
    return this;
  }

  /** Without a body, deletes the message. */
  edit(sequence: number, body?: string): this {
    this.#logged.push(undefined);
    this.#rows[sequence - 1] = { body, changedBy: this.#rows.push({ changedBy: 0 }) };
    return this;
  }

  /** `put` replaces the store's method, to inject a fault. */
  async index(put?: IndexStore['put'], epoch = 1): Promise<this> {
    const { store, encode } = this.#subject;
    const journal: ConstructorParameters<typeof PartBuilder>[0] = {
      readState: (_, { through, changesThrough }) =>
        Promise.resolve(this.#read(through, changesThrough)),
    };
    const indexer = new SearchIndexer({
      tables: {
        lacksTransactions: store.lacksTransactions === true,
        through: store.through.bind(store),
        trim: store.trim.bind(store),
        put: put ?? store.put.bind(store),
      },
      journal,
      builder: new PartBuilder(journal, HASHES, encode),
      readLog: () => Promise.resolve(this.#readLog(epoch)),
      upgrade: () => Promise.resolve(false),
      resetPosition: () => Promise.resolve(),
      throttle: () => Promise.resolve(),
      isIdle: () => false,
      clock: new VirtualTime(),
    });
    const failed = await indexer.process([
      {
        shard: 0,
        epoch,
        since: 0,
        conversations: [this.id],
        firstRows: [],
        heads: [this.#rows.length],
        firstKept: [this.firstKept],
      },
    ]);
    assert.equal(failed.size, 0);
    return this;
  }

  async find(query: string, scope: Partial<SearchScope> = {}): Promise<readonly PartMatch[]> {
    await this.#subject.refresh();
    return this.findWithoutRefresh(query, scope);
  }

  findWithoutRefresh(
    query: string,
    scope: Partial<SearchScope> = {},
  ): Promise<readonly PartMatch[]> {
    const all = {
      conversations: this.id,
      fromTimeMs: 0,
      untilTimeMs: 0,
      before: undefined,
      limit: 256,
    };
    return this.#subject.store.find(HASHES.hashQuery(query, []), { ...all, ...scope });
  }

  async findRanges(query: string, scope?: Partial<SearchScope>): Promise<string> {
    return (await this.find(query, scope)).map(({ first, last }) => `${first}-${last}`).join(' ');
  }

  #readLog(epoch: number): Plain<LoggedAnswer> {
    const rows = this.#logged
      .map((body, i) =>
        encodeRow({
          ...{ flags: 0, ordinal: 0, mentionAllOrdinal: 0, clientSeq: 0, target: 0 },
          ...{ sender: NO_ID, device: NO_ID, outbox: NO_ID, clientMessageId: NO_ID },
          payloadHash: NO_ID,
          mentions: new Uint8Array(),
          bodyKind: body === undefined ? BODY_KIND.edit : BODY_KIND.message,
          sequence: i + 1,
          timeMs: 1000 * (i + 1),
          body: getCodec(ContentSchema).encode({ message: { text: { body: body ?? '' } } }),
        }),
      )
      .slice(this.firstKept - 1);
    const codec = getCodec(LoggedAnswerSchema);
    const page = { epoch, rows: Buffer.concat(rows), places: rows.map(() => 0) };
    return codec.decode(codec.encode({ ...page, conversations: [{ conversation: this.id }] }));
  }

  #read(known: number, changesThrough: number): ConversationState {
    const head = this.#rows.length;
    const through = Math.min(head, known + 200);
    const messages = this.#rows.slice(0, through).flatMap(({ body, changedBy }, i) => {
      const isMessage = body !== undefined || changedBy > 0;
      if (!isMessage || i + 1 < this.firstKept || (i < known && changedBy <= changesThrough))
        return [];
      const content = { message: { text: { body }, attachments: [], fallback: '' } };
      return {
        sequence: i + 1,
        timeMs: 1000 * (i + 1),
        senderUserId: 'usr_a',
        deleted: body === undefined,
        editTimeMs: changedBy,
        content,
      };
    });
    const page = { messages, through, changesThrough: head, hasMore: through < head };
    return {
      ...page,
      conversation: { head },
      first: this.firstKept,
    } as unknown as ConversationState;
  }
}

const filler = (count: number): string[] => Array.from({ length: count }, () => 'haystack');

export function testIndexStore(create: () => IndexedConversation): void {
  testQueries(create);
  testChanges(create);
}

function testQueries(create: () => IndexedConversation): void {
  it('returns the parts that contain every term in any of its forms', async () => {
    const chat = await create()
      .send('Spülmaschine', ...filler(300), '明日の会議 city')
      .index();
    assert.equal(await chat.findRanges('maschinen haystack'), '1-63');
    assert.equal(await chat.findRanges('会議 cities'), '256-302');
    assert.equal(await chat.findRanges('spülmaschine 明日の会議'), '');
  });

  it('returns a part as soon as the progress covers it', async () => {
    const chat = await create().send('needle').index();
    assert.equal((await chat.findWithoutRefresh('needle')).length, 1);
  });

  it('searches only the given conversations and times', async () => {
    const chat = await create()
      .send(...filler(150))
      .index();
    assert.equal(await create().findRanges('haystack'), '');
    assert.equal(await chat.findRanges('haystack', { conversations: new Uint8Array() }), '');
    assert.equal(
      await chat.findRanges('', { fromTimeMs: 63_000, untilTimeMs: 64_000 }),
      '64-127 1-63',
    );
    assert.equal(
      await chat.findRanges('', { fromTimeMs: 127_001, untilTimeMs: 2 ** 63 }),
      '128-150',
    );
  });

  it('accepts the longest query over 70,000 conversations', async () => {
    const text = Array.from(
      { length: 12 },
      (_, i) => `${'abcdefghijkl'[i]}übergrößenverkaufsflächenpläne`,
    ).join(' ');
    const chat = await create().send(text).index();
    const conversations = Buffer.concat([randomBytes(16 * 70_000), chat.id]);
    assert.equal(await chat.findRanges(text, { conversations }), '1-1');
  });

  it('applies the scope also if it covers most of the index', async () => {
    const [chat, other] = await Promise.all([
      create()
        .send('needle', ...filler(6400), 'needle')
        .index(),
      create().send('needle').index(),
    ]);
    const conversations = Buffer.concat([randomBytes(16 * 40), chat.id]);
    assert.equal(await other.findRanges('needle', { conversations }), '6401-6402 1-63');
    assert.equal(await other.findRanges('needle', { conversations, untilTimeMs: 5000 }), '1-63');
  });

  it('orders parts with equal times, and returns those that begin before a position', async () => {
    const chats = await Promise.all(
      [1, 2, 3].map(() =>
        create()
          .send(...filler(130))
          .index(),
      ),
    );
    const [low, middle, high] = chats.map(({ id }) => id).sort((a, b) => Buffer.compare(a, b));
    assert.ok(low && middle && high);
    const conversations = Buffer.concat([low, middle, high]);
    const all = await Promise.all(chats.map((chat) => chat.find('haystack')));
    const sorted = all.flat().toSorted(compareNewestFirst);
    assert.equal(sorted.length, 9);
    // The second part of each conversation begins at 64 seconds.
    for (const [timeMs, sequence, skipped] of [
      [128_001, 0, 0],
      [64_001, 0, 3],
      [64_000, 65, 4],
      [64_000, 64, 5],
      [63_999, 0, 6],
    ] as const) {
      const before: SearchScope['before'] = { timeMs, conversation: middle, sequence };
      assert.deepEqual(
        await create().find('haystack', { conversations, before }),
        sorted.slice(skipped),
      );
    }
  });
}

function testChanges(create: () => IndexedConversation): void {
  it('merges small appends, and continues a page in the merged part', async () => {
    const chat = create();
    for (const text of filler(3)) await chat.send(text).index();
    const before = { timeMs: 3000, conversation: chat.id, sequence: 3 };
    for (const text of filler(21)) await chat.send(text).index();
    assert.equal(await chat.findRanges('haystack'), '1-24');
    assert.equal(await chat.findRanges('haystack', { before }), '1-24');
  });

  it('removes the tokens of edited and deleted messages', async () => {
    const chat = create();
    for (const text of ['lighthouse', 'marmalade']) await chat.send(text).index();
    await chat.edit(1).edit(2, 'carnival').index();
    assert.equal(await chat.findRanges('lighthouse'), '');
    assert.equal(await chat.findRanges('marmalade'), '');
    assert.equal(await chat.findRanges('carnival'), '2-2');
    await chat.edit(2).index();
    assert.equal(await chat.findRanges(''), '');
  });

  it('trims a conversation in the round that appends to it', async () => {
    const chat = await create().send('lighthouse', 'haystack').index();
    chat.firstKept = 2;
    await chat.send('marmalade').index();
    assert.equal(await chat.findRanges('lighthouse'), '');
    assert.equal(await chat.findRanges('marmalade'), '2-3');
  });

  it('removes the tokens of messages that retention has trimmed', async () => {
    const chat = await create()
      .send(...filler(70), 'lighthouse', ...filler(70))
      .index();
    chat.firstKept = 72;
    await chat.index();
    assert.equal(await chat.findRanges('lighthouse'), '');
    assert.equal(await chat.findRanges(''), '128-141 72-127');
    chat.firstKept = 142;
    await chat.index();
    assert.equal(await chat.findRanges(''), '');
  });
}
