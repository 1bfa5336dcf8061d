/** Reports which tables this thread has changed, whichever pool it used. */
import { channel } from 'node:diagnostics_channel';

const NAME = 'parley:database-write';
const WRITE = /\b(?:insert\s+into|update|delete\s+from)\s+([\w.]+)/gi;

/** Errs toward listing too much, such as the keyword after `for update`. */
export function listWrittenTables(text: string, rowCount: number | null | undefined): string[] {
  return rowCount === 0 ? [] : Array.from(text.matchAll(WRITE), ([, table = '']) => table);
}

/** Call this after the commit. */
export function publishWrites(tables: Iterable<string>): void {
  for (const table of tables) channel(NAME).publish(table);
}

/** Returns a function that ends the subscription. `onWrite` must not throw. */
export function subscribeToWrites(onWrite: (table: string) => void): () => void {
  const writes = channel(NAME);
  const listener = (table: unknown): void => onWrite(String(table));
  writes.subscribe(listener);
  return () => writes.unsubscribe(listener);
}
