/** Reads every page of a paginated response, with no limit on the number of pages. */
import { ClientError } from '../protocol/errors.ts';

/**
 * `read` takes a page token ('' for the first page) and returns the next token ('' if there is none). Rejects with
 * INVARIANT if a page repeats, because that would loop forever.
 */
export async function readPages(read: (pageToken: string) => Promise<string>): Promise<void> {
  let mark = '';
  let nextMark = 1;
  let pageToken = await read('');
  for (let page = 1; pageToken !== ''; page++) {
    if (pageToken === mark) throw new ClientError('INVARIANT', 'duplicate page');
    // Brent's cycle detection: remember one token, doubling the interval each time. A cycle of any length eventually
    // reaches the remembered token.
    if (page === nextMark) {
      mark = pageToken;
      nextMark *= 2;
    }
    pageToken = await read(pageToken);
  }
}
