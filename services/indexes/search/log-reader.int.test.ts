/** Tests the indexer against the log of a real store, with an index in memory. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { testId, type SendOptions } from '../../../broker/conversation/test-kit.ts';
import { ANA, buildMessage } from '../../../broker/runtime/testing/test-commands.ts';
import { TEST_LIMITS, TestNode } from '../../../broker/runtime/testing/test-node.ts';
import { queryStore } from '../../../broker/service/testing/query-store.ts';
import { sameBytes } from '../../../core/bytes.ts';
import { NO_ID } from '../../../core/commands/command.ts';
import { ParleyError } from '../../../core/errors.ts';
import {
  directConversationRaw,
  encodeId,
  encodeUuid,
  getSlot,
  splitRawIds,
} from '../../../core/ids.ts';
import { LOGGED_ALL_ROWS } from '../../../core/wire/query.ts';
import { BODY_KIND } from '../../../core/commands/row.ts';
import { textMessage } from '../../../core/testing/search-cases.ts';
import { seededRandom } from '../../../core/testing/seeded-random.ts';
import { deriveSeed } from '../../../core/testing/test-seed.ts';
import type { CopyPosition } from '../../../platform/broker-client/broker-queries.ts';
import { getCodec } from '../../../proto/codec.ts';
import * as link from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import { ContentSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import type { IndexedPart, IndexProgress, IndexStep } from './contract.ts';
import { SearchIndexer } from './indexer.ts';
import { packHashes } from './opensearch/documents.ts';
import { PartBuilder } from './part-builder.ts';
import { TokenHashes } from './token-hashes.ts';

const JOURNAL = {
  method: 'Link.Journal',
  request: link.JournalQuerySchema,
  response: link.JournalAnswerSchema,
} as const;
const LOGGED = {
  method: 'Link.Logged',
  request: link.LoggedQuerySchema,
  response: link.LoggedAnswerSchema,
} as const;
const STANDING = {
  method: 'Link.Standing',
  request: link.StandingQuerySchema,
  response: link.StandingAnswerSchema,
} as const;
const HASHES = new TokenHashes(new Uint8Array(32));
const contents = getCodec(ContentSchema);
const toId = (chat: number): Uint8Array => directConversationRaw(ANA, testId(chat + 10));

/** Ana's direct conversations, which are numbered from 0. */
class Fixture {
  readonly counts = { logReads: 0, stateReads: 0, writes: 0 };
  /** The current text of each row of each conversation, or undefined if the row has none. */
  readonly texts: (string | undefined)[][] = [];
  positions: number[] = [];
  beforeRead = (): Promise<void> => Promise.resolve();
  #parts: IndexedPart[] = [];
  #lastQuery: Promise<unknown> = Promise.resolve();
  readonly #progress = new Map<string, IndexProgress>();
  readonly #node: TestNode;
  readonly #gateway: ReturnType<TestNode['connectGateway']>;

  static async create(): Promise<Fixture> {
    const node = await TestNode.create();
    await node.waitForFlush();
    const fixture = new Fixture(node);
    fixture.positions = Array.from({ length: TEST_LIMITS.shards }, () => 1e9);
    await fixture.index();
    return fixture;
  }

  constructor(node: TestNode) {
    this.#node = node;
    this.#gateway = node.connectGateway();
  }

  send(chat: number, text: string): Promise<void> {
    return this.#append(
      chat,
      { body: contents.encode({ message: { text: { body: text } } }) },
      text,
    );
  }

  /** Without a text, deletes the message. */
  edit(chat: number, sequence: number, text?: string): Promise<void> {
    const target = { sequence };
    this.texts[chat]?.splice(sequence - 1, 1, text);
    return this.#append(chat, {
      target: sequence,
      bodyKind: text === undefined ? BODY_KIND.delete : BODY_KIND.edit,
      body: contents.encode(
        text === undefined
          ? { delete: { target } }
          : { edit: { target, message: { text: { body: text } } } },
      ),
    });
  }

  clear(): void {
    this.#parts = [];
    this.#progress.clear();
  }

  /** Runs one round on a new indexer. */
  async index(): Promise<void> {
    const changes = [];
    for (const [shard, since] of this.positions.entries()) {
      const found = await queryStore(this.#node, NO_ID, JOURNAL, {
        shard,
        after: since,
        withHeads: true,
      });
      changes.push({ ...found, shard, since, conversations: splitRawIds(found.conversations) });
    }
    const failed = await this.#createIndexer().process(changes);
    await this.#lastQuery;
    this.positions = changes.map(({ shard, since, through }) =>
      failed.has(shard) ? since : through,
    );
  }

  /** Every message is in exactly one part, and each part has exactly the tokens of its messages' current texts. */
  check(): void {
    const senderUserId = encodeId('usr', ANA);
    this.texts.forEach((texts, chat) => {
      const id = toId(chat);
      const parts = this.#parts.filter(({ conversation }) => sameBytes(conversation, id));
      const covered = parts
        .sort((a, b) => a.first - b.first)
        .flatMap(({ first, last, filter }) => {
          const own = texts.slice(first - 1, last).filter((text) => text !== undefined);
          const hashes = new Set<number>();
          for (const text of own) HASHES.addMessage({ ...textMessage(text), senderUserId }, hashes);
          assert.deepEqual(filter, packHashes(Int32Array.from(hashes)), `rows ${first} to ${last}`);
          return own;
        });
      assert.deepEqual(covered, texts.filter(Boolean));
      assert.equal(this.#progress.get(encodeUuid(id))?.through, texts.length);
    });
  }

  async #append(chat: number, row: Partial<SendOptions>, text?: string): Promise<void> {
    const clientSeq = (this.texts[chat] ??= []).push(text);
    const address = { to: toId(chat), peer: testId(chat + 10), outbox: testId(chat + 1, 7) };
    this.#gateway.command(buildMessage(clientSeq, { ...address, ...row }));
    await this.#node.time.settle();
  }

  #createIndexer(): SearchIndexer {
    const node = this.#node;
    const journal = {
      readState: (conversation: Uint8Array, reached: CopyPosition) =>
        this.#read('stateReads', () =>
          queryStore(node, NO_ID, STANDING, { ...reached, conversation }),
        ),
    };
    return new SearchIndexer({
      tables: {
        through: async () => this.#progress,
        trim: async () => [],
        put: async (step) => this.#put(step),
      },
      journal,
      readLog: (shard, after) =>
        this.#read('logReads', () =>
          queryStore(node, NO_ID, LOGGED, { shard, after, kinds: LOGGED_ALL_ROWS }),
        ),
      builder: new PartBuilder(journal, HASHES, packHashes),
      upgrade: async () => false,
      resetPosition: async () => undefined,
      throttle: async () => undefined,
      isIdle: () => false,
      clock: node.time,
    });
  }

  /** Queries run one at a time, because each advances the virtual time. */
  #read<T>(kind: 'logReads' | 'stateReads', query: () => Promise<T>): Promise<T> {
    this.counts[kind]++;
    const answer = this.#lastQuery.then(() => this.beforeRead()).then(query);
    this.#lastQuery = answer.catch(() => undefined);
    return answer;
  }

  #put({ parts, through, stale, continued }: IndexStep): boolean {
    if (continued.some((one) => !this.#progress.has(encodeUuid(one)))) return false;
    this.counts.writes++;
    const isKept = ({ conversation, block }: IndexedPart): boolean =>
      !stale.some((one) => one.block === block && sameBytes(one.conversation, conversation));
    this.#parts = [...this.#parts.filter(isKept), ...parts];
    for (const one of through) this.#progress.set(encodeUuid(one.conversation), one);
    return true;
  }
}

describe('indexing from the log', () => {
  it('needs one read per shard and one write for many conversations, and none for a repeated change', async () => {
    const fixture = await Fixture.create();
    const { positions } = fixture;
    for (let n = 0; n < 80; n++) await fixture.send(n % 40, `word${n}`);
    const shards = new Set(fixture.texts.map((_, n) => getSlot(toId(n)) % TEST_LIMITS.shards));
    for (let round = 0; round < 2; round++) {
      fixture.positions = positions;
      await fixture.index();
      fixture.check();
      assert.deepEqual(fixture.counts, { logReads: shards.size, stateReads: 0, writes: 1 });
    }
  });

  it('follows several pages for 32 new rows, and reads the conversation for 33', async () => {
    const fixture = await Fixture.create();
    for (const [rows, stateReads] of [
      [32, 0],
      [33, 2],
    ] as const) {
      for (let n = 0; n < rows; n++) await fixture.send(0, `word${n} `.repeat(3000));
      await fixture.index();
      fixture.check();
      assert.deepEqual([fixture.counts.logReads, fixture.counts.stateReads], [2, stateReads]);
    }
  });

  it('leaves no gap if the index is cleared before or during a round', async () => {
    const fixture = await Fixture.create();
    for (const text of ['first', 'before', 'during']) {
      if (text === 'before') fixture.clear();
      if (text === 'during') fixture.beforeRead = async () => fixture.clear();
      await fixture.send(0, text);
      await fixture.index();
      fixture.check();
    }
  });

  it('matches the messages after random edits, deletions, failed reads and rewound positions', async () => {
    const fixture = await Fixture.create();
    const random = seededRandom(deriveSeed(61));
    const roll = (sides: number): number => Math.floor(random.unit() * sides);
    const change = (): Promise<void> => {
      const chat = roll(1 + roll(8));
      const texts = fixture.texts[chat] ?? [];
      const [sequence, text] = [texts.length - roll(1 + roll(70)), roll(1e9).toString(36)];
      if (roll(5) > 0 || texts[sequence - 1] === undefined) return fixture.send(chat, text);
      return fixture.edit(chat, sequence, roll(2) === 0 ? text : undefined);
    };
    const saved = [fixture.positions];
    for (let round = 1; round <= 80; round++) {
      const isChecked = round % 4 === 0;
      fixture.beforeRead = async () => {
        if (isChecked) return;
        if (roll(3) === 0) await change();
        if (roll(6) === 0) throw new ParleyError('SHARD_UNAVAILABLE', 'no leader');
      };
      for (let n = roll(8); n > 0; n--) await change();
      // Versions 0.4.0 and 0.5.0 save positions that are minutes behind most conversations.
      if (roll(10) === 0) fixture.positions = saved[roll(saved.length)] ?? [];
      await fixture.index();
      saved.push(fixture.positions);
      if (isChecked) fixture.check();
    }
  });
});
