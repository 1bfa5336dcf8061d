/**
 * The changes of access that the state machine reports, and the steps with which a restore applies them again. Both are
 * stored as JSON, in the state store, the log and the revocation log, so never rename a field or a kind. They hold no text.
 */

/** The settings of a conversation that limit what users can read or do. */
export interface AccessRules {
  readonly channel: boolean;
  readonly archived: boolean;
  readonly closed: boolean;
  readonly isEncrypted: boolean;
  readonly historyAll: boolean;
  readonly sendAdminsOnly: boolean;
  readonly addMembersToo: boolean;
  readonly membersCanPin: boolean;
  readonly membersCanSetTopic: boolean;
  readonly slowModeMs: number;
  readonly keepMs: number;
  readonly isKeptByOperator: boolean;
  readonly messageTimerMs: number;
  /** A mask of `LOCK_BIT` values. */
  readonly locks: number;
}

export type AccessKind =
  | 'member.left'
  | 'member.removed'
  | 'member.banned'
  | 'member.muted'
  | 'member.demoted'
  | 'member.returned'
  | 'member.promoted'
  | 'member.unrestricted'
  | 'invite.revoked'
  | 'invite.used_up'
  | 'message.deleted'
  | 'history.trimmed'
  | 'conversation.deleted'
  | 'conversation.closed'
  | 'conversation.made_private'
  | 'conversation.restricted'
  | 'conversation.unrestricted';

/** A restore reuses sequence numbers, so the other fields identify the message. */
export interface MessageIdentity {
  readonly sequence: number;
  readonly timeMs: number;
  /** In hex. */
  readonly clientMessageId: string;
}

/** No message up to `through` is stored any longer. */
export interface TrimmedHistory {
  readonly through: number;
  /** The messages were sent by this time. A restore reuses their sequence numbers for later ones. */
  readonly sentByMs: number;
  /** The earlier rows were removed in bulk. */
  readonly firstKept: number;
}

/** One command's effect on one user, invitation or message, or on the conversation. Absent fields did not change. */
export interface AccessChange {
  readonly kind: AccessKind;
  /** For a message, its sender. */
  readonly userId?: string;
  readonly inviteId?: string;
  readonly message?: MessageIdentity;
  readonly trimmed?: TrimmedHistory;
  /** A user's first membership is not reported, because it cancels nothing. */
  readonly membership?: 'left' | 'removed' | 'returned';
  /** Whether a user who returned can read the earlier messages. */
  readonly readsAll?: boolean;
  /** A `ROLE` value. */
  readonly role?: number;
  readonly wasOwner?: true;
  readonly isBanned?: boolean;
  readonly mutedUntilMs?: number;
  /** With a ban or mute, what the conversation's ID derives from: a backend's key, or the users of a direct conversation. */
  readonly origin?: 'key' | readonly string[];
  /** The invitations that ended with the user's membership or role. */
  readonly endedInviteIds?: readonly string[];
  readonly rules?: Partial<AccessRules>;
}

/** The changes that one log entry made. */
export interface AccessRecord {
  readonly conversationId: string;
  /** The conversation's creation time. After a deletion, a new conversation can have the same ID. */
  readonly createTimeMs: number;
  /** Absent for the workspace and the built-in application. */
  readonly applicationId?: number;
  readonly epoch: number;
  readonly index: number;
  readonly timeMs: number;
  readonly changes: readonly AccessChange[];
}

/** Only `readmit` and `appoint` give access. Any other step changes nothing if the state is already as strict. */
export type AccessStep =
  | { readonly is: 'deleteConversation' }
  | { readonly is: 'deleteMessage'; readonly message: MessageIdentity }
  | { readonly is: 'tighten'; readonly rules: Partial<AccessRules> }
  | { readonly is: 'endInvite'; readonly inviteId: string; readonly isRevoked: boolean }
  /** Ends every invitation. Those that stay listed for their guests get this secret, which is in hex. */
  | { readonly is: 'endAllInvites'; readonly secret: string }
  | ({ readonly is: 'restrict'; readonly userId: string } & Pick<
      AccessChange,
      'isBanned' | 'mutedUntilMs' | 'origin'
    >)
  | (MemberStep<'endMembership'> & {
      readonly change: 'left' | 'removed';
      /** True if `readmit` follows. The step then leaves a user who is not a member alone. */
      readonly returns?: true;
    })
  | (MemberStep<'demote'> & { readonly role: number })
  /** The user returns with this role, or with their last role if that is lower, and without the earlier messages. */
  | { readonly is: 'readmit'; readonly userId: string; readonly role: number }
  /** Makes these members the owners of a group that has none. */
  | { readonly is: 'appoint'; readonly userIds: readonly string[] };

interface MemberStep<Name> {
  readonly is: Name;
  readonly userId: string;
  /** A membership that began later is not changed. */
  readonly joinedByMs: number;
}
