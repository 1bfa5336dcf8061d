/** Lists all conversations of a shard, including those that it has not flushed yet. */
import { EMPTY } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { splitRawIds } from '../../core/ids.ts';
import type { Journal } from './contract.ts';

/** Yields pages of raw IDs. A page may be empty, and an ID may be repeated. */
export async function* scanConversations(
  journal: Journal,
  shard: number,
): AsyncGenerator<readonly Uint8Array[]> {
  let position = yield* scanStored(journal, shard);
  for (;;) {
    const { conversations, through, trimmed, hasMore } = await journal.readChanges(shard, position);
    if (trimmed) {
      // A position from before the shard's first flush also appears trimmed, because the journal starts later.
      const later = yield* scanStored(journal, shard);
      if (later <= position)
        throw new ParleyError(
          'SHARD_UNAVAILABLE',
          'the journal was trimmed during the scan: try again',
          { shard },
        );
      position = later;
      continue;
    }
    yield splitRawIds(conversations);
    if (!hasMore) return;
    position = through;
  }
}

/** Returns the index through which the listing is complete. */
async function* scanStored(
  journal: Journal,
  shard: number,
): AsyncGenerator<readonly Uint8Array[], number> {
  let position = Infinity;
  for (let after: Uint8Array | undefined = EMPTY; after !== undefined;) {
    const { conversations, through } = await journal.stored(shard, after);
    position = Math.min(position, through);
    const page = splitRawIds(conversations);
    after = page.at(-1)?.slice();
    yield page;
  }
  return position;
}
