/**
 * The account state machine. Each user has one log, which is stored in the user's slot and applied to directory pages.
 * The state machine is pure, like the conversation state machine. The conversation log takes precedence in any
 * conflict, so applying commands is idempotent: the highest sequence number wins for each conversation.
 */

/** A stored page of a user's directory: either the head page or a page of 256 conversation IDs. */
export interface DirectoryPage {
  readonly page: number;
  readonly value: Uint8Array;
}

/** An empty value means that the page must be deleted. */
export interface DirtyDirectoryPage extends DirectoryPage {
  readonly user: Uint8Array;
}

export type AccountApplyResult =
  | { readonly is: 'none' }
  | {
      readonly is: 'joined' | 'left';
      readonly user: Uint8Array;
      readonly conversation: Uint8Array;
      readonly sequence: number;
      readonly accountSequence: number;
    }
  | {
      readonly is: 'session-revoked';
      readonly user: Uint8Array;
      readonly session: Uint8Array;
      readonly accountSequence: number;
    };

export interface DirectoryView {
  readonly accountSequence: number;
  /** Returns the concatenated raw IDs of the conversations that the user is currently a member of. */
  open(): Uint8Array;
  /** These return the raw IDs of the conversations that the user left or joined after the given account sequence number. */
  leftSince(accountSequence: number): Uint8Array;
  joinedSince(accountSequence: number): Uint8Array;
  /** Returns the raw IDs of the 64 most recently revoked sessions. */
  revokedSessions(): Uint8Array;
}

export interface AccountMachine {
  readonly residentCount: number;
  isResident(user: Uint8Array): boolean;
  load(user: Uint8Array, pages: readonly DirectoryPage[]): void;
  evict(user: Uint8Array): boolean;
  forEachEvictable(each: (user: Uint8Array) => boolean): void;
  /** Keeps a loaded user in memory until `unpin` is called. In this state machine, `apply` does not release the pin. */
  pin(user: Uint8Array): void;
  unpin(user: Uint8Array): void;
  /** Applies an account command (accountMembership, accountSessionRevoked, accountForgotten). */
  apply(index: number, command: Uint8Array): AccountApplyResult;
  view(user: Uint8Array): DirectoryView | undefined;
  takeDirty(): readonly DirtyDirectoryPage[];
  onFlushed(): void;
}
