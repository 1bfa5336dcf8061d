/** The types and limits for comparing an export with the access that earlier imports granted. */
import type { AdminCalls } from '../../../../platform/service/admin-calls.ts';
import type { SourceUser } from '../../contract.ts';
import type { ParsedHistory } from '../read-history.ts';

export const CREATORS_MAX = 20;
export const USERS_MAX = 500;
/** The lists of `NarrowImportedGroupRequest`. */
export const USER_LISTS = [
  'ownerUserIds',
  'adminUserIds',
  'memberUserIds',
  'guestUserIds',
  'removeUserIds',
  'leaveUserIds',
] as const;
export const UNCLEAR_CHOICES = ['keep', 'remove'] as const;

export interface AccessOptions {
  readonly admin: Pick<
    AdminCalls,
    | 'matchImportedPeople'
    | 'getImportedGroup'
    | 'narrowImportedGroup'
    | 'updateImportedGroup'
    | 'listImportedRows'
    | 'getUser'
    | 'disableUser'
    | 'listAudit'
  >;
  readonly history: ParsedHistory;
  readonly source: string;
  readonly enableGuests?: boolean;
  readonly addAuthors?: boolean;
  /** Whether the person gets an existing account that has their username. */
  readonly isMerged: (person: SourceUser) => boolean;
  /** One of `UNCLEAR_CHOICES`. Without it, an unclear difference stops the import. */
  readonly unclearAccess?: string | undefined;
  /** In the console's dry run, the admins who may yet choose a person in the export as themselves. */
  readonly operatorIds?: readonly string[];
  readonly pause: (ms: number) => Promise<void>;
}

/** Collects the differences for the report. `what` is a plural noun. */
export interface Differences {
  /** True if part of the export was unreadable, so that an omission may be an accident. */
  readonly isDamaged: boolean;
  note(what: string, where: string, reason?: 'task'): void;
  /** Records an unclear difference, and returns whether the operator chose to remove the access. */
  decide(what: string, where: string): boolean;
}
