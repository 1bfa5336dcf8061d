/** Paginated message search results. The first page is fetched on the first subscription. */
import type { Found, FoundMessage, FoundStore, MessageQuery } from '../client-interface.ts';
import type { ServerCalls } from '../protocol/server-calls.ts';
import { Cell } from '../store.ts';

interface Page extends Pick<Found, 'incomplete' | 'incompleteBecause'> {
  readonly hits?: readonly (Omit<FoundMessage, 'highlights'> & Partial<FoundMessage>)[];
  readonly nextPageToken?: string;
}

const NOTHING: Found = { hits: [], state: 'searching', hasMore: false };

export class MessageSearch implements FoundStore {
  readonly #context: Pick<ServerCalls, 'callWhenReady'>;
  readonly #request: object;
  readonly #cell: Cell<Found>;
  #pageToken = '';
  #inFlight: Promise<void> | undefined;

  constructor(context: Pick<ServerCalls, 'callWhenReady'>, query: MessageQuery) {
    this.#context = context;
    this.#request = {
      query: query.text,
      conversationId: query.in ?? '',
      senderUserId: query.from ?? '',
      kind: query.kind ?? '',
      fromTimeMs: query.after?.getTime() ?? 0,
      untilTimeMs: query.before?.getTime() ?? 0,
      includeChannels: query.includeChannels ?? false,
    };
    this.#cell = new Cell<Found>(NOTHING, Object.is, (by) => {
      if (by === 1 && this.get() === NOTHING) void this.more();
    });
  }

  get(): Found {
    return this.#cell.get();
  }

  subscribe(fn: () => void): () => void {
    return this.#cell.subscribe(fn);
  }

  more(): Promise<void> {
    this.#inFlight ??= this.#fetchNext().finally(() => {
      this.#inFlight = undefined;
    });
    return this.#inFlight;
  }

  /** A page may be empty even though more results exist, in which case the next page is fetched immediately. */
  async #fetchNext(): Promise<void> {
    const before = this.get().hits;
    try {
      let hits = before;
      let { incomplete = false, incompleteBecause } = this.get();
      do {
        const request = { ...this.#request, pageToken: this.#pageToken };
        const page = await this.#context.callWhenReady<Page>('Messages.Search', request);
        this.#pageToken = page.nextPageToken ?? '';
        incomplete ||= page.incomplete === true;
        incompleteBecause ??= page.incompleteBecause;
        const found = (page.hits ?? []).map((hit) => ({
          ...hit,
          highlights: hit.highlights ?? [],
        }));
        hits = [...hits, ...found];
      } while (hits.length === before.length && this.#pageToken !== '');
      this.#cell.set({
        hits,
        state: 'found',
        hasMore: this.#pageToken !== '',
        incomplete,
        ...(incompleteBecause && { incompleteBecause }),
      });
    } catch {
      this.#cell.set({ ...this.get(), state: 'failed' });
    }
  }
}
