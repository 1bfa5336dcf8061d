/** The options with which `parley restore` and `parley recover` leave out entries of the revocation log. */
import { type Command, InvalidArgumentError } from 'commander';
import { ParleyError } from '../core/errors.ts';
import { normalizeNumber } from '../core/portable/text/typed-input.ts';
import { parseRestoreTime } from './time-options.ts';

export interface RevocationOptions {
  readonly undo?: readonly string[];
  readonly undoAfter?: number;
  readonly ignoreEpoch?: readonly number[];
}

const ENTRY_ID = /^[0-9a-f]{16}$/i;

export function withRevocationOptions(command: Command): Command {
  return command
    .option(
      '--undo <ids>',
      'undo these later revocations, removals or deletions, by their comma-separated IDs in the report',
      parseEntryIds,
    )
    .option(
      '--undo-after <time>',
      'undo the revocations, removals and deletions after this time, except those that cannot be undone',
      parseRestoreTime,
    )
    .option(
      '--ignore-epoch <list>',
      'exclude the backups and revocations of another copy of the installation, such as a practice restore',
      parseEpochs,
    );
}

/** `--undo ID ID` would otherwise read the second ID as a folder. */
export function assertNotEntryId(location: string, { undo }: RevocationOptions): void {
  if (undo === undefined || !ENTRY_ID.test(location)) return;
  throw new ParleyError(
    'BAD_FIELD',
    `${location} is an ID, not a backup location: separate the IDs with commas, as in --undo ${[...undo, location].join()}`,
  );
}

function parseEntryIds(typed: string, previous: readonly string[] = []): readonly string[] {
  const ids = splitList(typed.toLowerCase());
  if (!ids.every((id) => ENTRY_ID.test(id)))
    throw new InvalidArgumentError(
      'Expected IDs of 16 hex digits from the first column of the report, which "parley restore --dry-run" prints.',
    );
  return [...previous, ...ids];
}

function parseEpochs(typed: string, previous: readonly number[] = []): readonly number[] {
  const epochs = splitList(typed);
  if (!epochs.every((epoch) => /^\d+$/.test(epoch)))
    throw new InvalidArgumentError('Expected epoch numbers, as "parley restore" reports them.');
  return [...previous, ...epochs.map(Number)];
}

function splitList(typed: string): string[] {
  return normalizeNumber(typed)
    .trim()
    .split(/[\s,]+/);
}
