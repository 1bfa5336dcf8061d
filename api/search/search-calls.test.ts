import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, parseId } from '../../core/ids.ts';
import type { SearchableMessage } from '../../core/search-normalization.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { TokenHashes } from '../../services/search/token-hashes.ts';
import type { SearchPart, Tail } from './search-parts.ts';
import type { Caller } from '../common/caller.ts';
import type { RoutineRequest, Routine } from '../common/routine.ts';
import { searchMessages, type SearchRequest } from './search-calls.ts';

/** Returns a UUID of the given version. */
function createRawId(n: number, version: 7 | 8): Uint8Array {
  const bytes = new Uint8Array(16).fill(n);
  bytes[6] = version << 4;
  bytes[8] = 0x80;
  return bytes;
}

const HASHES = new TokenHashes(new Uint8Array(32));
const CALLER = { user: createRawId(7, 7), userId: encodeId('usr', createRawId(7, 7)) } as Caller;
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
};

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
  readonly #parts: (SearchPart & { readonly hashes: ReadonlySet<number> })[] = [];
  readonly left = new Set<string>();
  open: Uint8Array = new Uint8Array(0);
  encryption = 'none';
  turns = 0;
  isIncomplete = false;
  #timeMs = 1_000_000;

  addMessage(n: number, text: string, senderUserId = ANN ?? ''): StoredMessage {
    const id = this.id(n);
    const messages = this.#messages.get(id) ?? [];
    this.#messages.set(id, messages);
    if (messages.length === 0) this.open = Uint8Array.of(...this.open, ...createRawId(n, 8));
    const content = {
      message: { text: { body: text }, attachments: [], fallback: '' },
    };
    this.#timeMs += 1000;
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
        this.#parts.push({
          conversation: parseId('cnv', id, 'id'),
          first: first.sequence,
          last: last.sequence,
          lastTimeMs: last.timeMs,
          hashes,
        });
      }
    this.#parts.sort((a, b) => b.lastTimeMs - a.lastTimeMs);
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
      searchMessages({ ...EMPTY, ...request }, CALLER);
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
    const own = this.#parts.filter(({ conversation }) => encodeId('cnv', conversation) === id);
    return Math.max(0, ...own.map(({ last }) => last));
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

  #answer(request: RoutineRequest): unknown {
    if (request.ask === 'search-turn') return void this.turns++;
    if (request.ask === 'search') {
      const { query, labels, after, limit } = request.wanted;
      const terms = HASHES.hashQuery(query, labels);
      const from = this.#parts.findIndex(
        (part) => part.first === after?.first && part.lastTimeMs === after.lastTimeMs,
      );
      const parts = this.#parts
        .slice(from + 1)
        .filter(({ hashes }) =>
          terms.every((forms) => forms.some((form) => form.every((hash) => hashes.has(hash)))),
        )
        .slice(0, limit);
      return { parts, tail: request.wanted.tailFor && this.#findTail() };
    }
    assert.equal(request.ask, 'query');
    if (request.method === 'Link.Directory') return { open: this.open };
    if (request.method === 'Conversations.Get')
      return { encryption: this.encryption, encryptedFrom: 0 };
    const { conversationId, after, limit } = request.request as {
      conversationId: string;
      after: number;
      limit: number;
    };
    if (this.left.has(conversationId)) throw new ParleyError('NOT_A_MEMBER', 'left');
    const messages = this.#messages.get(conversationId) ?? [];
    return { messages: messages.filter(({ sequence }) => sequence > after).slice(0, limit) };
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
        highlights: [{ offset: 4, length: 7 }],
      },
    ]);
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

  it('returns every match exactly once across pages, however the messages are distributed', () => {
    const random = seededRandom(deriveSeed(3)).unit;
    const words = ['alpha', 'beta', 'gamma', 'delta', '会議', 'été'];
    for (let turn = 0; turn < 40; turn++) {
      const fixture = new SearchFixture();
      const texts: string[] = [];
      for (let n = 0; n < 60; n++) {
        const text = words.filter(() => random() < 0.3).join(' ') + ` ${n}`;
        const sender = random() < 0.5 ? ANN : BOB;
        fixture.addMessage(1 + Math.floor(random() * 3), text, sender);
        if (text.includes('alpha') && text.includes('été') && sender === BOB) texts.push(text);
      }
      fixture.index(1 + Math.floor(random() * 7));
      const request = { query: 'ete alpha', senderUserId: BOB ?? '' };
      const pageSize = 1 + Math.floor(random() * 5);
      assert.deepEqual(fixture.found({ ...request, pageSize }).toSorted(), texts.toSorted());
      const newest = fixture.search({ ...request, pageSize: 100 }).response.hits;
      assert.deepEqual(
        newest.map(({ snippet }) => snippet),
        texts.toReversed(),
      );
    }
  });

  it('continues through more parts than one index lookup returns or one call reads', () => {
    const fixture = new SearchFixture();
    for (let n = 0; n < 300; n++) fixture.addMessage(1, n % 50 === 0 ? `garden ${n}` : 'gardening');
    for (let n = 0; n < 300; n++) fixture.addMessage(2, 'gardez');
    fixture.index(1);
    assert.equal(fixture.found({ query: 'garden', pageSize: 100 }).length, 300);
    assert.equal(fixture.found({ query: 'gardening', pageSize: 100 }).length, 294);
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
    const { nextPageToken: pageToken } = fixture.search({ query: 'word', pageSize: 2 }).response;
    refused({ query: 'other', pageToken }, 'BAD_PAGE_TOKEN');
    refused({ query: 'word', pageToken: 'AAAA' }, 'BAD_PAGE_TOKEN');
  });
});

describe('a search of messages that are not indexed yet', () => {
  it('returns every match exactly once if they are indexed between any two pages', () => {
    const { unit } = seededRandom(deriveSeed(4));
    const roll = (sides: number): number => 1 + Math.floor(unit() * sides);
    for (let turn = 0; turn < 30; turn++) {
      const fixture = new SearchFixture();
      const texts = Array.from(
        { length: 200 },
        (_, n) => `${roll(6) === 1 ? 'needle' : 'hay'} ${n}`,
      );
      const [indexed, conversations] = [roll(200), roll(6)];
      for (const [n, text] of texts.entries()) {
        if (n === indexed) fixture.index(roll(20));
        fixture.addMessage(roll(conversations), text);
      }
      const found = fixture.found({ query: 'needle', pageSize: roll(8) }, () => {
        if (roll(3) === 1) fixture.index(roll(20));
      });
      assert.deepEqual(
        found.toSorted(),
        texts.filter((text) => text.startsWith('needle')).toSorted(),
      );
    }
  });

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

  it('reports an incomplete tail on every page, also if the token cannot carry it', () => {
    for (const conversations of [2, 150]) {
      const fixture = new SearchFixture();
      for (let n = 1; n <= conversations; n++) fixture.addMessage(n, 'needle');
      assert.equal(fixture.search({ query: 'absent' }).response.incomplete, false);
      fixture.isIncomplete = conversations === 2;
      const { incomplete, nextPageToken: pageToken } = fixture.search({
        query: 'needle',
        pageSize: 1,
      }).response;
      assert.ok(incomplete && pageToken.length < 5000);
      assert.ok(fixture.search({ query: 'needle', pageToken }).response.incomplete);
      assert.throws(() => fixture.search({ query: 'needle', pageToken: pageToken.slice(0, -4) }), {
        reason: 'BAD_PAGE_TOKEN',
      });
    }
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
