interface Page {
  readonly nextPageToken: string;
  readonly incomplete?: boolean;
}

/** Iterates over the items of a list, and requests each page when it is needed. */
export interface Pager<Item, Response> extends AsyncIterable<Item> {
  /** Iterates over whole responses instead. */
  pages(): AsyncIterable<Response>;
  /** True once a page has reported that results may be missing, for example while an index is being built. */
  readonly incomplete: boolean;
}

export function createPager<Item, Response extends Page>(
  fetchPage: (next: { readonly pageToken?: string }) => Promise<Response>,
  getItems: (page: Response) => readonly Item[],
): Pager<Item, Response> {
  const pager = {
    incomplete: false,
    async *pages(): AsyncIterable<Response> {
      for (let next = {}; ;) {
        const page = await fetchPage(next);
        pager.incomplete ||= page.incomplete === true;
        yield page;
        // A page can be empty without being the last.
        if (page.nextPageToken === '') return;
        next = { pageToken: page.nextPageToken };
      }
    },
    async *[Symbol.asyncIterator](): AsyncIterator<Item> {
      for await (const page of pager.pages()) yield* getItems(page);
    },
  };
  return pager;
}
