/** The input and output of the process that creates and tests backups. */
import type { Backup, BackupTest } from './contract.ts';

/** Passed as JSON on the process's standard input. */
export interface BackupJob {
  readonly act: 'make' | 'test';
  /** A location in the format of PARLEY_BACKUP_TO, or '' to use that setting. */
  readonly place: string;
  /** The label of the last automatic backup's location, or '' if it is unknown or irrelevant. */
  readonly lastPlace: string;
  /** The settings in the form of environment variables. */
  readonly settings: Readonly<Record<string, string>>;
  /** The server's non-Parley environment variables, such as a bucket's credentials. */
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** One line of JSON. `label` is the location without its secrets. */
export type BackupOutcome =
  | { readonly is: 'made'; readonly backup: Backup; readonly label: string }
  | {
      readonly is: 'tested';
      readonly backup: Backup;
      readonly test: BackupTest;
      readonly label: string;
    }
  | { readonly is: 'failed'; readonly why: string };
