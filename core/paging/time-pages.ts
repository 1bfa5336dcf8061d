/** Pages through a list that is ordered by time, newest first, and then by ID. Removing items does not shift the pages. */
import { encodeId, ID_BYTES, parseId, type IdPrefix } from '../ids.ts';
import { decodePageToken, encodePageToken } from './page-token.ts';

export interface TimePosition {
  readonly timeMs: number;
  readonly id: string;
}

export interface TimeList<T> {
  readonly prefix: IdPrefix;
  readonly owner: string;
  /** The most items that `read` returns. */
  readonly limit: number;
  read(after: TimePosition | undefined): Promise<readonly T[]>;
  getPosition(item: T): TimePosition;
}

const TIME_BYTES = 6;

/** Every full page has a token, so the last page can be empty. */
export async function readTimePage<T>(
  list: TimeList<T>,
  pageToken: string,
): Promise<{ readonly items: readonly T[]; readonly nextPageToken: string }> {
  const { prefix, owner, limit } = list;
  const start =
    pageToken === ''
      ? undefined
      : Buffer.from(decodePageToken(pageToken, [prefix, owner], TIME_BYTES + ID_BYTES));
  const items = await list.read(
    start && {
      timeMs: start.readUIntLE(0, TIME_BYTES),
      id: encodeId(prefix, start.subarray(TIME_BYTES)),
    },
  );
  const last = items[limit - 1];
  if (last === undefined) return { items, nextPageToken: '' };
  const { timeMs, id } = list.getPosition(last);
  const end = Buffer.concat([new Uint8Array(TIME_BYTES), parseId(prefix, id, 'id')]);
  end.writeUIntLE(timeMs, 0, TIME_BYTES);
  return { items, nextPageToken: encodePageToken([prefix, owner], end) };
}

export async function readAllTimePages<T>(list: TimeList<T>): Promise<T[]> {
  const all: T[] = [];
  let pageToken = '';
  do {
    const page = await readTimePage(list, pageToken);
    all.push(...page.items);
    pageToken = page.nextPageToken;
  } while (pageToken !== '');
  return all;
}
