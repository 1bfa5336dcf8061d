/** Runs the gateway's search against a real store in memory that holds years of history, and counts the work. */
import assert from 'node:assert/strict';
import { decodeContent } from '../../api/codecs/request-codecs.ts';
import { ANONYMOUS } from '../../api/methods/caller.ts';
import type { RoutineRequest } from '../../api/routines/routine.ts';
import {
  comparePositions,
  type Candidates,
  type IndexQuery,
  type TailRange,
} from '../../api/routines/search-parts.ts';
import { searchWithin, type SearchRequest } from '../../api/search/search-calls.ts';
import { joinIds } from '../../api/sync/changes.ts';
import { buildSendCommand, testId, type SendOptions } from '../../broker/conversation/test-kit.ts';
import type { TestGateway } from '../../broker/runtime/testing/test-gateway.ts';
import { TestNode } from '../../broker/runtime/testing/test-node.ts';
import { queryStore } from '../../broker/service/testing/query-store.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { ParleyError } from '../../core/errors.ts';
import { directConversationRaw, encodeId } from '../../core/ids.ts';
import { getCodec, type Plain } from '../../proto/codec.ts';
import * as link from '../../proto/gen/parley/broker/v1/search_link_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { getBlockNumber } from '../../services/indexes/search/part-builder.ts';
import { compareNewestFirst } from '../../services/indexes/search/search-scope.ts';
import { TokenHashes } from '../../services/indexes/search/token-hashes.ts';

export interface SentMessage {
  readonly conversation: Uint8Array;
  readonly sender: Uint8Array;
  readonly peer: Uint8Array;
  readonly sequence: number;
  readonly timeMs: number;
  readonly hasFile: boolean;
  text: string;
  isDeleted: boolean;
}

export interface SearchWork {
  requests: number;
  lookups: number;
  queries: number;
  /** The most parts that the stores were asked for at once. */
  partsPerTurn: number;
  messages: number;
  seeks: number;
  keyRequests: number;
  blocks: number;
}

const SHARDS = 4;
const SCAN = {
  method: 'Link.Scan',
  request: link.ScanQuerySchema,
  response: link.ScanAnswerSchema,
} as const;
const SCANS = {
  method: 'Link.Scans',
  request: link.ScansQuerySchema,
  response: link.ScansAnswerSchema,
} as const;
const NO_FILTERS: SearchRequest = {
  ...{ query: '', conversationId: '', senderUserId: '', kind: '', order: '', pageToken: '' },
  ...{ fromTimeMs: 0, untilTimeMs: 0, pageSize: 0, includeChannels: false },
};
const ANA = createUser(1);
const CALLER = { ...ANONYMOUS, user: ANA, userId: encodeId('usr', ANA) };
const HASHES = new TokenHashes(new Uint8Array(32));
const contents = getCodec(ContentSchema);

/** Ana searches her direct conversations. */
export class AgedStore {
  readonly messages: SentMessage[] = [];
  /** The number of shards that the gateway assumes. */
  shardCount: number = SHARDS;
  /** True if the store lacks Link.Scans, as 0.7.0 does. */
  isPrevious = false;
  readonly #node: TestNode;
  #gateway: TestGateway;
  #parts: (TailRange & { readonly hashes: ReadonlySet<number> })[] = [];
  #indexed = 0;
  #sends = 0;
  #work = createWork();

  private constructor(node: TestNode) {
    this.#node = node;
    this.#gateway = node.connectGateway();
  }

  static async create(): Promise<AgedStore> {
    return new AgedStore(await TestNode.create({ limits: { shards: SHARDS } }));
  }

  /** Flushes the rows that were sent, and moves the clock. */
  async pass(ms: number): Promise<void> {
    await this.#node.waitForFlush();
    this.#node.time.skip(ms);
    await this.#node.time.settle();
  }

  async send(
    sends: readonly { place: number; text: string; isOwn: boolean; hasFile: boolean }[],
  ): Promise<readonly SentMessage[]> {
    const pending = sends.map(({ place, text, isOwn, hasFile }) => {
      const other = createUser(100 + place);
      const [sender, peer] = isOwn ? [ANA, other] : [other, ANA];
      const conversation = directConversationRaw(ANA, other);
      const sent = { conversation, sender, peer, text, hasFile, isDeleted: false };
      return { sent, request: this.#command(sent, { body: contents.encode(toContent(sent)) }) };
    });
    await this.#node.time.settle();
    const sent = pending.map(({ sent: one, request }) => {
      const { sequence, timeMs } = this.#gateway.expectCommit(request);
      return { ...one, sequence, timeMs };
    });
    this.#gateway.got.length = 0;
    this.messages.push(...sent);
    return sent;
  }

  /** Edits the message, or deletes it if there is no text. */
  async change(message: SentMessage, text?: string): Promise<void> {
    const target = { sequence: message.sequence };
    Object.assign(message, text === undefined ? { isDeleted: true } : { text });
    const request = this.#command(message, {
      target: message.sequence,
      ...(text === undefined
        ? { bodyKind: BODY_KIND.delete, text: '' }
        : {
            bodyKind: BODY_KIND.edit,
            body: contents.encode({ edit: { target, ...toContent(message) } }),
          }),
    });
    await this.#node.time.settle();
    this.#gateway.expectCommit(request);
  }

  /** Indexes all messages as an import does, with one part for each block. Later messages are the tail. */
  index(): void {
    const groups = Map.groupBy(
      this.messages,
      ({ conversation, sequence }) => `${conversation.join()} ${getBlockNumber(sequence)}`,
    );
    this.#parts = [...groups.values()].map((group) => {
      const hashes = new Set<number>();
      for (const one of group) {
        const senderUserId = encodeId('usr', one.sender);
        HASHES.addMessage({ senderUserId, content: toContent(one) }, hashes);
      }
      return { ...toRange(group), hashes };
    });
    this.#parts.sort(compareNewestFirst);
    this.#indexed = this.messages.length;
  }

  /** Empties the store's caches. */
  async restart(): Promise<void> {
    const node = this.#node;
    await node.restartStore();
    await node.start();
    this.#gateway = node.connectGateway();
    const { state } = node.store.options.storage;
    const [range, getMany] = [state.range.bind(state), state.getMany.bind(state)];
    state.range = (wanted) => (this.#work.seeks++, range(wanted));
    state.getMany = (keys) => (this.#work.keyRequests++, getMany(keys));
    await node.until(node.store.reads.loadConversations(this.#listConversations(), () => 0));
  }

  /** Returns each hit as its conversation ID and sequence. */
  async search(
    filters: Partial<SearchRequest>,
    requestsMax = Infinity,
  ): Promise<{ readonly hits: readonly string[]; readonly work: SearchWork }> {
    const work = (this.#work = createWork());
    const countBlocks = (): number => this.#node.store.blockReads?.blocksRead ?? 0;
    const blocksBefore = countBlocks();
    const open = joinIds(this.#listConversations());
    const scope = { open, epoch: 0, decodeContent, shardCount: this.shardCount };
    const hits: string[] = [];
    let pageToken = '';
    do {
      const routine = searchWithin({ ...NO_FILTERS, ...filters, pageToken }, CALLER, scope);
      let step = routine.next([]);
      while (step.done !== true)
        step = await this.#runTurn(step.value).then(
          (answers) => routine.next(answers),
          (error: unknown) => routine.throw(error),
        );
      const { response } = step.value;
      assert.equal(response.incomplete, false);
      hits.push(...response.hits.map((hit) => `${hit.conversationId} ${hit.sequence}`));
      pageToken = response.nextPageToken;
    } while (++work.requests < requestsMax && pageToken !== '');
    return { hits, work: { ...work, blocks: countBlocks() - blocksBefore } };
  }

  #command(
    { conversation, sender, peer }: Pick<SentMessage, 'conversation' | 'sender' | 'peer'>,
    more: Partial<SendOptions>,
  ): number {
    const clientMessageId = testId(++this.#sends, 9);
    return this.#gateway.command(
      buildSendCommand({ to: conversation, from: sender, peer, clientMessageId, ...more }),
    );
  }

  #listConversations(): Uint8Array[] {
    const unique = new Map(this.messages.map((one) => [one.conversation.join(), one.conversation]));
    return [...unique.values()];
  }

  async #runTurn(requests: readonly RoutineRequest[]): Promise<readonly unknown[]> {
    const work = this.#work;
    let parts = 0;
    const answers: unknown[] = [];
    for (const request of requests) {
      if (request.ask === 'search') answers.push(this.#lookUp(request.wanted));
      else if (request.ask !== 'query') answers.push(undefined);
      else {
        const found = await this.#query(request.method, request.request);
        work.queries++;
        parts += found.length;
        for (const { messages } of found) work.messages += messages.length;
        answers.push(request.method === 'Link.Scan' ? found[0] : { answers: found });
      }
    }
    work.partsPerTurn = Math.max(work.partsPerTurn, parts);
    return answers;
  }

  async #query(method: string, request: object): Promise<readonly Plain<link.ScanAnswer>[]> {
    if (method === 'Link.Scan') return [await queryStore(this.#node, ANA, SCAN, request)];
    assert.equal(method, 'Link.Scans');
    if (this.isPrevious) throw new ParleyError('PROTOCOL_UNSUPPORTED', 'unknown query');
    return (await queryStore(this.#node, ANA, SCANS, request)).answers;
  }

  #lookUp({ query, labels, fromTimeMs, before, limit }: IndexQuery): Candidates {
    this.#work.lookups++;
    const terms = HASHES.hashQuery(query, labels);
    const parts = this.#parts.filter(
      ({ conversation, first: sequence, firstTimeMs: timeMs, lastTimeMs, hashes }) =>
        lastTimeMs >= fromTimeMs &&
        (!before || comparePositions({ timeMs, conversation, sequence }, before) < 0) &&
        terms.every((forms) => forms.some((form) => form.every((hash) => hashes.has(hash)))),
    );
    const tails = Map.groupBy(this.messages.slice(this.#indexed), (one) => one.conversation.join());
    const ranges = [...tails.values()].map(toRange).sort(compareNewestFirst);
    return { parts: parts.slice(0, limit), tail: { ranges, isIncomplete: false } };
  }
}

/** Returns a valid UUID of version 7. */
function createUser(number: number): Uint8Array {
  return testId(number).with(6, 0x70).with(8, 0x80);
}

function createWork(): SearchWork {
  return {
    ...{ requests: 0, lookups: 0, queries: 0, partsPerTurn: 0 },
    ...{ messages: 0, seeks: 0, keyRequests: 0, blocks: 0 },
  };
}

function toContent({ text, hasFile }: Pick<SentMessage, 'text' | 'hasFile'>) {
  const attachments = hasFile ? [{ name: 'notes.pdf', mimeType: 'application/pdf' }] : [];
  return { message: { text: { body: text }, attachments, fallback: '' } };
}

function toRange(messages: readonly SentMessage[]): TailRange {
  const [first, last] = [messages[0], messages.at(-1)];
  assert.ok(first !== undefined && last !== undefined);
  return {
    conversation: first.conversation,
    first: first.sequence,
    last: last.sequence,
    firstTimeMs: first.timeMs,
    lastTimeMs: last.timeMs,
  };
}
