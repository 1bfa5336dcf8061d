/** Reads one epoch's entries from a backup destination, and finds the gaps between its files. */
import type { RefreshCompactor } from './accounts/refresh-compactor.ts';
import type { Revocation } from './contract.ts';
import {
  type Destination,
  type EntryFile,
  type Head,
  type Range,
  readLogFile,
  toFileName,
} from './destination-files.ts';

export interface EpochFiles {
  readonly epoch: number;
  readonly ranges: readonly Range[];
  /** Undefined if the head is missing or damaged. */
  readonly head: Head | undefined;
}

export interface EpochLog {
  readonly entries: readonly Revocation[];
  /** Stops at the first gap. */
  readonly completeUntilMs: number;
  /** The ranges whose files are missing or damaged. */
  readonly gaps: readonly Range[];
}

/** A backup supplies the entries up to `known`, so their files may be missing. The files up to `skipped` are not read. */
export interface Coverage {
  readonly known: number;
  readonly skipped: number;
}

const READS_AT_ONCE = 16;

export async function readEpochLog(
  destination: Destination,
  { epoch, ranges, head }: EpochFiles,
  { known, skipped }: Coverage,
  compactor?: RefreshCompactor,
): Promise<EpochLog> {
  const wanted = ranges.filter(({ through }) => through > skipped);
  const entries: Revocation[] = [];
  const gaps: Range[] = [];
  let [covered, completeUntilMs] = [known, 0];
  const reach = (order: number): void => {
    if (order > covered) gaps.push({ after: covered, through: order });
  };
  for (let at = 0; at < wanted.length; at += READS_AT_ONCE) {
    const reads = wanted.slice(at, at + READS_AT_ONCE).map(async (range) => ({
      range,
      file: await readLogFile<EntryFile>(destination, toFileName(epoch, range)),
    }));
    for (const { range, file } of await Promise.all(reads)) {
      if (file === undefined) continue;
      reach(range.after);
      covered = Math.max(covered, range.through);
      entries.push(...file.entries.map((entry) => compactor?.take(entry) ?? entry));
      if (gaps.length === 0) completeUntilMs = Math.max(completeUntilMs, file.completeUntilMs);
    }
  }
  reach(wanted.reduce((last, { through }) => Math.max(last, through), head?.through ?? 0));
  if (gaps.length === 0) completeUntilMs = Math.max(completeUntilMs, head?.completeUntilMs ?? 0);
  return { entries: compactor?.refill(entries) ?? entries, completeUntilMs, gaps };
}

/** Returns each pair of epochs in which the earlier one still wrote after the later one had begun. */
export function findLogForks(epochs: readonly EpochFiles[]): (readonly [number, number])[] {
  return epochs.flatMap((earlier) =>
    epochs.flatMap(({ epoch, head }) =>
      epoch > earlier.epoch &&
      head !== undefined &&
      earlier.head !== undefined &&
      head.others[earlier.epoch] !== earlier.head.timeMs
        ? [[earlier.epoch, epoch] as const]
        : [],
    ),
  );
}
