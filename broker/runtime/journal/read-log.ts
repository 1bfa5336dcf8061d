/** Reads the entries that a shard appended after a given index, first from the stored journal and then from unflushed changes. */
import { LOGGED_WITH_START } from '../../../core/wire/query.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import { journalRange } from '../../../storage-engine/keys.ts';
import { decodeJournal } from './journal.ts';
import { findValueStart } from './journal-scan.ts';
import { LogPage, StoredPart, type JournalPart, type LogFilter } from './log-page.ts';
import { TrimmedJournal } from './trimmed-journal.ts';

/** Valid only during the current event loop iteration, because the last part keeps growing. */
export interface UnflushedLog {
  readonly applied: number;
  /** Everything at or below this index is in the stored journal. */
  readonly flushedIndex: number;
  readonly parts: readonly JournalPart[];
  /** The latest timestamp. */
  readonly stampMs: number;
}

const VALUES_AT_ONCE = 4;
/**
 * After scanning this many journal records, return the page even if it has few results. The reader then requests the
 * next page.
 */
const VALUES_MAX = 256;

export async function readLogAfter(
  state: StateStore,
  shard: number,
  range: LogFilter & { readonly after: number },
  log: { readonly unflushedLog: UnflushedLog },
): Promise<LogPage> {
  const isStored = range.after < log.unflushedLog.flushedIndex;
  const withStart = (range.kinds & LOGGED_WITH_START) !== 0;
  const page = await readPage(state, shard, range, log);
  if (!isStored && !withStart) return page;
  // The summary is read last, so that it includes the records that were trimmed during the scan.
  const trimmed = await TrimmedJournal.load(state, shard);
  page.gap = trimmed.findGap(range.after, range);
  if (withStart) page.trimmedThrough = trimmed.through;
  return page;
}

async function readPage(
  state: StateStore,
  shard: number,
  { after, ...filter }: LogFilter & { readonly after: number },
  log: { readonly unflushedLog: UnflushedLog },
): Promise<LogPage> {
  const page = new LogPage(Math.min(after, log.unflushedLog.applied), filter);
  for (let read = 0; read < VALUES_MAX && !page.isFull; read += VALUES_AT_ONCE) {
    const { applied, flushedIndex, parts, stampMs } = log.unflushedLog;
    if (page.through >= flushedIndex) {
      for (const part of parts) page.addPart(part, stampMs);
      if (!page.isFull) page.through = applied;
      return page;
    }
    const first = await findValueStart(state, shard, page.through + 1);
    const range = { ...journalRange(shard, first), limit: VALUES_AT_ONCE };
    const values = await state.range(range);
    for (const { value } of values) {
      const record = decodeJournal(value);
      page.addPart(new StoredPart(record), record.timeMs);
    }
    // Any entries after the last journal record are internal to the log.
    if (values.length < VALUES_AT_ONCE && !page.isFull)
      page.through = Math.max(page.through, flushedIndex);
  }
  page.isFull = true;
  return page;
}
