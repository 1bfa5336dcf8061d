import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hex } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, parseId, splitRawIds } from '../../core/ids.ts';
import type { SearchableMessage } from '../../core/portable/search/search-normalization.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { compareNewestFirst } from '../../services/indexes/search/search-scope.ts';
import { TokenHashes } from '../../services/indexes/search/token-hashes.ts';
import { getCodec, type Plain } from '../../proto/codec.ts';
import type { ScanQuery, ScansQuery } from '../../proto/gen/parley/broker/v1/search_link_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import {
  comparePositions,
  type IndexQuery,
  type Tail,
  type TailRange,
} from '../routines/search-parts.ts';
import type { Caller } from '../methods/caller.ts';
import type { RoutineRequest, Routine } from '../routines/routine.ts';
import { searchMessages, type SearchRequest } from './search-calls.ts';

/** Returns a UUID of the given version. */
function createRawId(n: number, version: 7 | 8): Uint8Array {
  const bytes = new Uint8Array(16).fill(n);
  bytes[6] = version << 4;
  bytes[8] = 0x80;
  bytes[9] = n >> 8;
  return bytes;
}

const HASHES = new TokenHashes(new Uint8Array(32));
const USER = createRawId(7, 7);
const CALLER = {
  user: USER,
  userId: encodeId('usr', USER),
  scopes: [] as readonly string[],
} as Caller;
const [ANN, BOB] = [8, 9].map((n) => encodeId('usr', createRawId(n, 7)));
const EMPTY: SearchRequest = {
  query: '',
  conversationId: '',
  senderUserId: '',
  kind: '',
  fromTimeMs: 0,
  untilTimeMs: 0,
  order: '',
  pageSize: 0,
  pageToken: '',
  includeChannels: false,
};
const CONTEXT: Parameters<typeof searchMessages>[2] = {
  decodeContent: (bytes) => contentCodec.decodeResponse(bytes),
  features: ['search', 'channels'],
  getPolicy: () => undefined,
  shardCount: 1,
  isShardUnavailable: () => false,
};
const contentCodec = getCodec(ContentSchema);

interface StoredMessage {
  readonly sequence: number;
  readonly timeMs: number;
  readonly senderUserId: string;
  deleted: boolean;
  content: { message: object } | undefined;
}

/** A fake store that holds the caller's conversations, and a search index that may be stale. */
class SearchFixture {
  readonly #messages = new Map<string, StoredMessage[]>();
  #parts: (TailRange & { readonly hashes: ReadonlySet<number> })[] = [];
  readonly #through = new Map<string, number>();
  readonly left = new Set<string>();
  open: Uint8Array = new Uint8Array(0);
  encryption = 'none';
  turns = 0;
  isIncomplete = false;
  /** The conversations that the caller has not joined, and finds in the directory. */
  readonly channels: string[] = [];
  /** The time between two messages. */
  stepMs = 1000;
  #timeMs = 1_000_000;

  addMessage(n: number, text: string, senderUserId = ANN ?? ''): StoredMessage {
    const id = this.id(n);
    const messages = this.#messages.get(id) ?? [];
    this.#messages.set(id, messages);
    if (messages.length === 0 && !this.channels.includes(id))
      this.open = Buffer.concat([this.open, createRawId(n, 8)]);
    const content = {
      message: { text: { body: text }, attachments: [], fallback: '' },
    };
    this.#timeMs += this.stepMs;
    const sequence = messages.length + 1;
    const stored = { sequence, timeMs: this.#timeMs, senderUserId, deleted: false, content };
    messages.push(stored);
    return stored;
  }

  id(n: number): string {
    return encodeId('cnv', createRawId(n, 8));
  }

  /** Appends the messages that are not indexed yet. */
  index(rows = 4): void {
    for (const [id, messages] of this.#messages)
      for (let at = this.#getThrough(id); at < messages.length; at += rows) {
        const some = messages.slice(at, at + rows);
        const hashes = new Set<number>();
        for (const one of some) HASHES.addMessage(one as SearchableMessage, hashes);
        const [first, last] = [some[0], some.at(-1)];
        if (first === undefined || last === undefined) continue;
        this.#through.set(id, last.sequence);
        this.#parts.push({
          conversation: parseId('cnv', id, 'id'),
          first: first.sequence,
          last: last.sequence,
          firstTimeMs: Math.min(...some.map(({ timeMs }) => timeMs)),
          lastTimeMs: Math.max(...some.map(({ timeMs }) => timeMs)),
          hashes,
        });
      }
    this.#parts.sort(compareNewestFirst);
  }

  /** Replaces all parts, as the indexer does when it merges them. */
  reindex(rows: number): void {
    this.#parts = [];
    this.#through.clear();
    this.index(rows);
  }

  /** Returns the results from all pages. */
  found(request: Partial<SearchRequest>, betweenPages?: () => void): string[] {
    const texts: string[] = [];
    let pageToken = '';
    do {
      const { response } = this.search({ ...request, pageToken });
      assert.ok(response.hits.length <= (request.pageSize ?? 20));
      texts.push(...response.hits.map(({ snippet }) => snippet));
      pageToken = response.nextPageToken;
      betweenPages?.();
    } while (pageToken !== '');
    return texts;
  }

  search(request: Partial<SearchRequest>) {
    const routine: Routine<ReturnType<typeof searchMessages> extends Routine<infer T> ? T : never> =
      searchMessages({ ...EMPTY, ...request }, CALLER, CONTEXT);
    let step = routine.next();
    while (step.done !== true) {
      let answers: unknown[] | ParleyError;
      try {
        answers = step.value.map((routineRequest) => this.#answer(routineRequest));
      } catch (error) {
        answers = error as ParleyError;
      }
      step = answers instanceof ParleyError ? routine.throw(answers) : routine.next(answers);
    }
    return step.value;
  }

  #getThrough(id: string): number {
    return this.#through.get(id) ?? 0;
  }

  #findTail(): Tail {
    const ranges = [...this.#messages].flatMap(([id, messages]) => {
      const [first, last] = [messages[this.#getThrough(id)], messages.at(-1)];
      if (first === undefined || last === undefined) return [];
      return {
        conversation: parseId('cnv', id, 'id'),
        first: first.sequence,
        last: last.sequence,
        firstTimeMs: first.timeMs,
        lastTimeMs: last.timeMs,
      };
    });
    return {
      ranges: ranges.sort((a, b) => b.lastTimeMs - a.lastTimeMs),
      isIncomplete: this.isIncomplete,
    };
  }

  #findParts({ conversations, query, labels, before, limit }: IndexQuery): readonly TailRange[] {
    const terms = HASHES.hashQuery(query, labels);
    const scope = new Set(splitRawIds(conversations).map(hex));
    return this.#parts
      .filter(
        ({ conversation, first: sequence, firstTimeMs: timeMs, hashes }) =>
          scope.has(hex(conversation)) &&
          (before === undefined ||
            comparePositions({ timeMs, conversation, sequence }, before) < 0) &&
          terms.every((forms) => forms.some((form) => form.every((hash) => hashes.has(hash)))),
      )
      .slice(0, limit);
  }

  #scan({ conversation, first, last, beforeTimeMs, beforeSequence, bytesMax }: Plain<ScanQuery>) {
    const id = encodeId('cnv', conversation);
    if (this.left.has(id)) return { denied: true, messages: [], restLast: 0 };
    const all = (this.#messages.get(id) ?? [])
      .slice(first - 1, last)
      .filter(
        ({ deleted, timeMs, sequence }) =>
          !deleted && (timeMs - beforeTimeMs || sequence - beforeSequence) < 0,
      )
      .map(({ sequence, timeMs, senderUserId, content }) => ({
        ...{ sequence, timeMs },
        sender: parseId('usr', senderUserId, 'sender'),
        content: contentCodec.encode(content ?? {}),
      }))
      .reverse();
    let bytes = 0;
    const messages = all
      .slice(0, 64)
      .filter(({ content }) => (bytes += content.length) <= bytesMax);
    const rest = all.slice(messages.length);
    const restTimeMs = Math.max(0, ...rest.map(({ timeMs }) => timeMs));
    return {
      denied: false,
      messages,
      restLast: rest[0]?.sequence ?? 0,
      restTimeMs,
      channelName: '',
    };
  }

  #answer(request: RoutineRequest): unknown {
    if (request.ask === 'search-turn') {
      this.turns++;
      return;
    }
    if (request.ask === 'app-users') return [];
    if (request.ask === 'search')
      return { parts: this.#findParts(request.wanted), tail: this.#findTail() };
    assert.equal(request.ask, 'query');
    if (request.method === 'Link.Directory') return { open: this.open };
    if (request.method === 'Link.Scan') return this.#scan(request.request as Plain<ScanQuery>);
    if (request.method === 'Link.Scans')
      return {
        answers: (request.request as Plain<ScansQuery>).scans.map((one) => this.#scan(one)),
      };
    if (request.method === 'Link.Channels')
      return { matches: this.channels.map((conversationId) => ({ conversationId })) };
    assert.equal(request.method, 'Conversations.Get');
    return { encryption: this.encryption, encryptedFrom: 0 };
  }
}

describe('Messages.Search', () => {
  it('finds current content and returns its position and surrounding text', () => {
    const fixture = new SearchFixture();
    fixture.addMessage(1, 'the meeting is at ten');
    const gone = fixture.addMessage(1, 'no meeting today');
    const changed = fixture.addMessage(2, 'meeting room 4');
    fixture.addMessage(3, 'another meeting');
    fixture.index();
    gone.deleted = true;
    changed.content = { message: { text: { body: 'room 4' }, attachments: [], fallback: '' } };
    fixture.left.add(fixture.id(3));
    const { response } = fixture.search({ query: 'MEET' });
    assert.deepEqual(response.hits, [
      {
        conversationId: fixture.id(1),
        sequence: 1,
        senderUserId: ANN,
        timeMs: 1_001_000,
        snippet: 'the meeting is at ten',
        media: [],
        attachments: [],
        captionLength: 0,
        highlights: [{ offset: 4, length: 7 }],
        channelName: '',
        expireTimeMs: 0,
      },
    ]);
  });

  it('returns the attachments of a hit, and where its caption ends', () => {
    const fixture = new SearchFixture();
    const file = { name: 'tides.pdf', mimeType: 'application/pdf' };
    const { content } = fixture.addMessage(1, 'Read this');
    Object.assign(content?.message ?? {}, { attachments: [file] });
    const [hit] = fixture.search({ query: 'tides' }).response.hits ?? [];
    assert.deepEqual(
      [hit?.snippet, hit?.captionLength, hit?.attachments?.map(({ name }) => name)],
      ['Read this\ntides.pdf', 9, ['tides.pdf']],
    );
  });

  it('checks the terms after the twelfth, in the index and in the rows after it', () => {
    const fixture = new SearchFixture();
    const twelve = Array.from({ length: 12 }, (_, i) => `word${i}x`).join(' ');
    for (const text of [twelve, `${twelve} owl`]) fixture.addMessage(1, text);
    fixture.index();
    for (const text of [twelve, `${twelve} owl`]) fixture.addMessage(1, text);
    const find = (query: string): unknown =>
      fixture.search({ query }).response.hits?.map((hit) => hit.sequence);
    assert.deepEqual(find(twelve), [4, 3, 2, 1]);
    assert.deepEqual(find(`${twelve} owl`), [4, 2]);
  });

  it('rejects a search in an encrypted conversation, because the server cannot read it', () => {
    const fixture = new SearchFixture();
    fixture.open = createRawId(1, 8);
    const request = { query: 'meeting', conversationId: fixture.id(1) };
    assert.deepEqual(fixture.search(request).response.hits, []);
    fixture.encryption = 'mls';
    assert.throws(() => fixture.search(request), { reason: 'ENCRYPTED_NO_SEARCH' });
    fixture.open = new Uint8Array(0);
    assert.deepEqual(fixture.search(request).response.hits, [], 'nobody else learns of it');
  });

  it('trims long texts around the match at word boundaries, never inside a character', () => {
    const fixture = new SearchFixture();
    fixture.addMessage(1, `${'🎉 was '.repeat(60)}needle ${'🎉🎉🎉'.repeat(100)}`);
    fixture.index();
    const [hit] = fixture.search({ query: 'needle' }).response.hits;
    assert.ok(hit && hit.snippet.length <= 160 && !/[\uD800-\uDFFF]/u.test(hit.snippet));
    const { offset = 0, length = 0 } = hit.highlights[0] ?? {};
    assert.equal(hit.snippet.slice(offset, offset + length), 'needle');
  });

  it('continues through more parts than one index lookup returns or one call reads', () => {
    const fixture = new SearchFixture();
    const messages = Array.from({ length: 1200 }, (_, n) => fixture.addMessage(1, `garden ${n}`));
    fixture.index(1);
    for (const message of messages) message.deleted = message.sequence % 1100 !== 1;
    assert.equal(fixture.search({ query: 'garden' }).response.hits.length, 1);
    assert.deepEqual(fixture.found({ query: 'garden' }), ['garden 1100', 'garden 0']);
  });

  it('returns a page token after 1 MiB of text, or less for a long query, and loses no match', () => {
    const fixture = new SearchFixture();
    const matching = [20, 19, 18, 4, 3, 1];
    const messages = Array.from({ length: 20 }, () => fixture.addMessage(1, 'needle'));
    fixture.index(64);
    for (const message of messages) {
      const body = (matching.includes(message.sequence) ? 'needle' : '').padEnd(64_000);
      message.content = { message: { text: { body }, attachments: [], fallback: '' } };
    }
    const sequences = (request: Partial<SearchRequest>): number[] =>
      fixture.search({ query: 'needle', ...request }).response.hits.map(({ sequence }) => sequence);
    const { hits, nextPageToken: pageToken } = fixture.search({ query: 'needle' }).response;
    assert.equal(hits.length, 4);
    assert.deepEqual(sequences({ pageToken }), [3, 1]);
    assert.deepEqual(sequences({ query: 'needle '.repeat(57) }), [20, 19]);
    assert.deepEqual(sequences({ order: 'best' }), [20, 19, 18, 4]);
  });

  it('finds a link entity by its kind and by its URL', () => {
    const fixture = new SearchFixture();
    const entities = [
      { type: 'link', offset: 0, length: 12, url: 'https://wiki.example/onboarding' },
    ];
    const text = { body: 'the handbook', entities };
    fixture.addMessage(1, '').content = { message: { text, attachments: [], fallback: '' } };
    fixture.addMessage(1, 'a printed handbook');
    fixture.index();
    assert.deepEqual(fixture.found({ kind: 'link' }), ['the handbook']);
    assert.deepEqual(fixture.found({ kind: 'link', query: 'handbook' }), ['the handbook']);
    assert.deepEqual(fixture.found({ query: 'onboarding' }), [
      'the handbook\nhttps://wiki.example/onboarding',
    ]);
  });

  it('ranks the exact phrase first when sorting by best match', () => {
    const fixture = new SearchFixture();
    fixture.addMessage(1, 'red car');
    fixture.addMessage(1, 'a car that is not red');
    fixture.addMessage(1, 'redder cars');
    fixture.index();
    const { response } = fixture.search({ query: 'red car', order: 'best' });
    assert.deepEqual(
      response.hits.map(({ snippet }) => snippet),
      ['red car', 'a car that is not red', 'redder cars'],
    );
    assert.equal(response.truncated, false);
    assert.equal(
      fixture.search({ query: 'red car', order: 'best', pageSize: 2 }).response.truncated,
      true,
    );
  });

  it('rejects an empty query and a page token from another search', () => {
    const fixture = new SearchFixture();
    for (let n = 0; n < 9; n++) fixture.addMessage(1, `word ${n}`);
    fixture.index();
    const refused = (request: Partial<SearchRequest>, reason: string): void => {
      assert.throws(() => fixture.search(request), { reason });
    };
    refused({ query: '...' }, 'BAD_FIELD');
    refused({ query: 'a', kind: 'song' }, 'UNKNOWN_FIELD');
    refused({ query: 'a', order: 'oldest' }, 'UNKNOWN_FIELD');
    refused({ query: 'x'.repeat(401) }, 'BAD_FIELD');
    refused({ query: 'ﷺ'.repeat(45) }, 'BAD_FIELD');
    const { nextPageToken: pageToken } = fixture.search({ query: 'word', pageSize: 2 }).response;
    refused({ query: 'other', pageToken }, 'BAD_PAGE_TOKEN');
    refused({ query: 'word', pageToken: 'AAAA' }, 'BAD_PAGE_TOKEN');
  });
});

describe('the order of search results', () => {
  it('is newest first across pages, with every match once, while the index changes', () => {
    const { unit } = seededRandom(deriveSeed(3));
    const roll = (sides: number): number => 1 + Math.floor(unit() * sides);
    for (let turn = 0; turn < 25; turn++) {
      const fixture = new SearchFixture();
      const [indexed, conversations, rarity] = [roll(200), roll(8), roll(6)];
      const sent = Array.from({ length: 150 }, (_, n) => {
        if (n === indexed) fixture.index(roll(20));
        // Times repeat, and clock corrections move the times of indexed messages back.
        fixture.stepMs = n < indexed && indexed < 150 && roll(30) === 1 ? -5 : roll(3) - 1;
        const [place, text] = [
          roll(conversations),
          `${roll(rarity) === 1 ? 'needle' : 'hay'} ${n}`,
        ];
        const message = fixture.addMessage(place, text, roll(2) === 1 ? ANN : BOB);
        return { ...message, text, place };
      });
      const senderUserId = roll(3) === 1 ? (BOB ?? '') : '';
      const fromTimeMs = roll(3) === 1 ? 1_000_000 + roll(50) : 0;
      const untilTimeMs = roll(3) === 1 ? 1_000_050 + roll(100) : 0;
      const expected = sent
        .filter(({ text }) => text.startsWith('needle'))
        .filter((one) => senderUserId === '' || one.senderUserId === senderUserId)
        .filter(({ timeMs }) => timeMs >= fromTimeMs && timeMs <= (untilTimeMs || Infinity))
        .sort((a, b) => b.timeMs - a.timeMs || b.place - a.place || b.sequence - a.sequence);
      const request = { query: 'needle', senderUserId, fromTimeMs, untilTimeMs, pageSize: roll(8) };
      const found = fixture.found(request, () => {
        if (roll(8) === 1) fixture.reindex(roll(64));
      });
      assert.deepEqual(
        found,
        expected.map(({ text }) => text),
      );
    }
  });

  it('holds if more parts span a page boundary than one index lookup returns', () => {
    const fixture = new SearchFixture();
    const texts = Array.from({ length: 2200 }, (_, n) => `needle ${n}`);
    // The parts with the newest hits come last in the index's order.
    for (const [n, text] of texts.entries()) fixture.addMessage(1 + Math.min(n, 2199 - n), text);
    fixture.index();
    const { response } = fixture.search({ query: 'needle', untilTimeMs: 2_100_000 });
    assert.deepEqual(
      [response.hits.map(({ snippet }) => snippet), response.incomplete],
      [texts.slice(1080, 1100).reverse(), false],
    );
  });

  it('does not reveal the words of an unreadable channel through a page token', () => {
    const fixture = new SearchFixture();
    fixture.channels.push(fixture.id(2));
    fixture.left.add(fixture.id(2));
    fixture.addMessage(1, 'old needle');
    for (let n = 0; n < 1100; n++) fixture.addMessage(2, 'needle');
    fixture.addMessage(1, 'new needle');
    fixture.index(1);
    const { response } = fixture.search({ query: 'needle', includeChannels: true });
    assert.deepEqual([response.hits.length, response.nextPageToken], [2, '']);
  });
});

describe('a search of messages that are not indexed yet', () => {
  it('pages through a long tail, and leaves part of a single page for the index', () => {
    const fixture = new SearchFixture();
    fixture.addMessage(1, 'old needle');
    fixture.index();
    fixture.addMessage(1, 'buried needle');
    for (let n = 0; n < 40; n++) fixture.addMessage(1, 'x'.repeat(60_000));
    fixture.addMessage(1, 'new needle');
    assert.equal(fixture.search({ query: 'needle' }).response.hits.length, 1);
    assert.ok(fixture.turns < 8, 'a long tail does not delay the first hit');
    assert.deepEqual(fixture.found({ query: 'needle' }), [
      'new needle',
      'buried needle',
      'old needle',
    ]);
    const { hits, incomplete } = fixture.search({ query: 'needle', order: 'best' }).response;
    assert.deepEqual(
      [hits.map(({ snippet }) => snippet), incomplete],
      [['new needle', 'old needle'], true],
    );
  });

  it('pages through the tails of many conversations, and reports an incomplete tail', () => {
    const fixture = new SearchFixture();
    for (let n = 1; n <= 150; n++) fixture.addMessage(n, 'needle');
    assert.equal(fixture.found({ query: 'needle' }).length, 150);
    assert.equal(fixture.search({ query: 'needle' }).response.incomplete, false);
    fixture.isIncomplete = true;
    assert.equal(fixture.search({ query: 'needle' }).response.incomplete, true);
  });
});

describe('a search through long messages', () => {
  it('lets other work run between the messages', () => {
    const fixture = new SearchFixture();
    for (let i = 0; i < 16; i++) fixture.addMessage(1, '😀'.repeat(8000));
    fixture.index(16);
    assert.equal(fixture.search({ query: '😀' }).response.hits.length, 16);
    assert.ok(fixture.turns > 16);
  });
});
