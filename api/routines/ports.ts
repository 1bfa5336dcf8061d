/**
 * The service interfaces that gateways depend on, implemented by server/. Gateways do not import any services, so the
 * same gateway code can run in a single process or across many.
 */
import type { AccountState } from '../../core/rules/account-state.ts';
import type { UserId } from '../../core/ids.ts';
import type { IndexedName } from '../../core/rules/indexed-name.ts';
import type { Fields } from '../../proto/codec.ts';
import type { PresenceReport } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { IdentityMethod } from '../methods/method-table.ts';
import type { Caller, CallerContext } from '../methods/caller.ts';
import type { Candidates, IndexQuery } from './search-parts.ts';
import type { ReportSubject, SystemButtonPress, ModeratedMessage, Verdict } from './routine.ts';
import type { MediaOperations } from './media-operations.ts';
import type { SafetyHeaders } from '../codecs/server-headers.ts';
import type { TimePosition } from '../../core/paging/time-pages.ts';
import type { ChannelOperations } from './channel-operations.ts';
import type { SpamLedger } from '../validation/spam-limits.ts';

/**
 * Validates access tokens. Rejects with TOKEN_INVALID, TOKEN_EXPIRED, SESSION_REVOKED, DEVICE_UNKNOWN or
 * ACCOUNT_SUSPENDED, or with BACKEND_UNAVAILABLE if the token cannot be validated right now.
 */
export interface TokenVerifier {
  /** Callers must check `isInGrace` on the result before they allow anything other than chat. */
  verify(token: string): Promise<Caller>;
  /** Returns how much longer the caller's expired token is accepted because of a database outage, or 0. */
  getGraceMs?(caller: Caller): number;
  /** Rejects the session's tokens from now on. Called for revocations that arrive through the account log. */
  rejectSession?(session: Uint8Array): void;
  /** Saves the signature check of a token that this node has just signed. Never pass a token that a client sent. */
  rememberIssued?(token: string): void;
}

/** Validates the secret in an incoming webhook's URL. Rejects with the same reasons as for an invalid token. */
export interface HookVerifier {
  verifyHook(secret: string): Promise<VerifiedHook>;
}

export interface VerifiedHook {
  readonly caller: Caller;
  readonly conversationId: string;
  readonly creatorId: string;
}

/** An admin.v1 call received over HTTP. Its access token has been verified, but the caller has not been authorized yet. */
export interface OperatorCall {
  readonly method: string;
  /** Protobuf-encoded, as is the response. */
  readonly request: Uint8Array;
  readonly address: string;
  /** Empty if the caller is a service. */
  readonly userId: string;
  readonly sessionId: string;
  /** Empty if the caller is a user. The token has not been verified yet. */
  readonly serviceToken: string;
}

/** Admin calls are handled by the server itself. */
export interface OperatorPort {
  /** Rejects and audits a call from anyone but an operator, before its body is read. */
  authorizeOperatorCall(call: Omit<OperatorCall, 'request'>): Promise<void>;
  handleOperatorCall(call: OperatorCall): Promise<Uint8Array>;
}

/** A call to the server-side API, whose token has not been authorized yet. */
export interface ServerApiCall extends SafetyHeaders {
  readonly method: string;
  /** Protobuf-encoded, as is the response. */
  readonly request: Uint8Array;
  readonly address: string;
  readonly serviceToken: string;
  /** Set if `request` is a large JSON body that the transport has neither checked nor converted. */
  readonly json?: 'connect' | RestParams;
  /** Lets a large response be returned as JSON text. */
  readonly acceptsJson?: boolean;
}

/** The fields of a REST call that are outside its body. */
export interface RestParams {
  readonly query: Readonly<Record<string, unknown>>;
  readonly path: Readonly<Record<string, string>>;
  readonly idempotencyKey: string;
}

export interface ServerApiResult {
  readonly response: Uint8Array;
  readonly isJson?: boolean;
  /** The response headers, which every transport sends. */
  readonly headers: Readonly<Record<string, string>>;
}

export interface ServerApiPort {
  /** Rejects and audits a call whose token lacks the method's scope, before its body is read. */
  authorizeServerCall(call: Omit<ServerApiCall, 'request'>): Promise<void>;
  handleServerCall(call: ServerApiCall): Promise<ServerApiResult>;
}

/** Checks messages against the operator's rules. Always returns within a deadline, even if the rule check does not respond. */
export interface MessageModerator {
  moderateMessage(message: ModeratedMessage): Promise<Verdict>;
}

/** The amount that a node has counted for one caller since its last report. */
interface SharedCount {
  readonly name: string;
  readonly count: number;
  /** The time left in the caller's one-minute window, as far as this node knows. */
  readonly restMs: number;
}

/** The caller's total across all nodes. */
export interface SharedTotal {
  readonly count: number;
  readonly restMs: number;
}

/** Counters shared by all nodes. Each expires at the end of its one-minute window. */
export interface SharedCounts {
  /** False if the counters are currently unreachable. */
  readonly isUp: boolean;
  /**
   * Calls `done` once, asynchronously and within a deadline. The callback receives the totals in the same order as
   * `counts`, or undefined if it is unknown whether the counts were added.
   */
  add(
    counts: readonly SharedCount[],
    done: (totals: readonly SharedTotal[] | undefined) => void,
  ): void;
}

/** Publishes presence for other programs to read. */
export interface SharedPresence {
  publish(server: string, reports: readonly Fields<PresenceReport>[], nowMs: number): void;
}

/** The status that a user has set. */
export interface UserStatus {
  readonly userId: string;
  readonly status: string;
  readonly statusText: string;
  /** 0 if the user has never been seen or hides their last-seen time. */
  readonly lastSeenTimeMs: number;
}

/** A user's presence visibility settings and last-seen time. */
export interface PresenceSettings {
  readonly user: Uint8Array;
  /** `hidden` means that no presence information is shown to other users. */
  readonly status: 'online' | 'away' | 'busy' | 'invisible' | 'hidden';
  /** 0 if the user has never been seen or hides their last-seen time. */
  readonly lastSeenTimeMs: number;
  /** True if only friends may see the user's presence. */
  readonly friendsOnly: boolean;
  /** Increases whenever the account changes. */
  readonly version: number;
}

/** The relationship between a viewer and this user, according to their contact lists. */
export interface Relationship {
  readonly user: Uint8Array;
  /** True if either user has blocked the other, in which case they cannot see each other's presence. */
  readonly isBlocked: boolean;
  /** True if this user has blocked the viewer. Never reveal it to the viewer. */
  readonly blocksViewer?: boolean | undefined;
  /** True if the user lists the viewer as a friend. */
  readonly isFriend: boolean;
}

/** Contact list and profile changes made on any node. */
export interface UserEvents {
  readonly contacts: readonly {
    readonly ownerId: string;
    readonly userId: string;
    readonly state: string;
    readonly updateTimeMs: number;
  }[];
  readonly profiles: readonly { readonly userId: string; readonly updateTimeMs: number }[];
}

/** Records when a device was last seen. */
export interface LastSeenUpdate {
  readonly userId: string;
  readonly deviceId: string;
  readonly timeMs: number;
}

/** The information that a sign-up page needs before anyone has signed in. */
export interface SignupPolicy {
  readonly mode: 'open' | 'invite' | 'closed';
  /** The check for a sign-up without an invitation, if any. */
  readonly check?: 'email' | 'approval';
  /** True if the server has no accounts yet. */
  readonly isFirst: boolean;
}

/** The sign-in methods that this server offers. */
export interface SignInMethods {
  readonly passwords: boolean;
  /** The SSO provider. `name` is its button label, or '' if the operator did not set one. */
  readonly provider?: { readonly name: string };
  /** True if the server can send email. */
  readonly emails: boolean;
  /** New accounts need an email address in one of these domains. If empty, no address is required. */
  readonly signupDomains: readonly string[];
  /** Set while imported accounts wait for their users, so a new account can be a mistake. */
  readonly hasUnclaimed?: boolean;
}

/** A file as it appears in the uploader's file list. */
export interface ListedMedia {
  readonly mediaId: string;
  readonly uploaderId: string;
  readonly kind: string;
  /** The first message that referenced the file, or '' if it has never been referenced. */
  readonly messageId: string;
  readonly createTimeMs: number;
}

export interface PlaintextLink {
  readonly mediaId: string;
  readonly token: string;
}

export interface PlaintextChunk {
  readonly bytes: Uint8Array;
  readonly chunkCount: number;
  /** The size of the whole decrypted file. */
  readonly fileBytes: number;
}

export interface UploadPieceLink {
  readonly path: string;
  readonly token: string;
}

export interface UploadPiece {
  /** The position of the piece in its part. */
  readonly offset: number;
  readonly sha256: Uint8Array;
  readonly bytes: Uint8Array;
}

/** The file operations of services/media. Access to a file is authorized here in the gateway, using the log. */
export interface MediaPort extends MediaOperations {
  getImageUrl(mediaId: string): Promise<string>;
  readPlaintext(link: PlaintextLink, number: number): Promise<PlaintextChunk>;
  putMediaPart(owner: string, mediaId: string, number: number, bytes: Uint8Array): Promise<void>;
  checkPieceLink(link: UploadPieceLink): Promise<number>;
  putPiece(link: UploadPieceLink, piece: UploadPiece): Promise<void>;
  setMediaSize(owner: string, mediaId: string, sizeBytes: number): Promise<void>;
  listMedia(owner: string, limit: number, after?: TimePosition): Promise<readonly ListedMedia[]>;
}

/**
 * The message search index. It only returns candidate ranges of messages. The log is then used to determine which
 * messages actually match and who can read them.
 */
export interface SearchPort {
  /** Users take turns at the index's database connections. */
  findParts(wanted: IndexQuery, userId?: string): Promise<Candidates>;
}

export interface IdentityPort extends SpamLedger {
  /** Calls a unary method of the Auth, Users or Devices service. The request and response are plain objects. */
  call(method: IdentityMethod, request: object, context: CallerContext): Promise<object>;
  /** Returns the subset of the given users that do not exist. Accepts at most 500 users. */
  findUnknownUsers(users: readonly Uint8Array[]): Promise<readonly Uint8Array[]>;
  /**
   * Returns the subset of the given users who hide their read receipts (`privacy.reads` is none). Accepts at most 500
   * users. Messages that they have read only show as delivered, and they cannot see other users' read receipts. There
   * is no notification when the setting changes, so only cache the result for a few seconds. Nonexistent users are not
   * included.
   */
  findHidingReads(users: readonly Uint8Array[]): Promise<readonly Uint8Array[]>;
  getAccountState(userId: string): Promise<AccountState>;
  /** Returns whether the sign-up link into this group invitation has been revoked, or undefined if there is none. */
  isSignupLinkRevoked(groupCode: string): Promise<boolean | undefined>;
  /** Returns the users whose accounts an application manages. */
  findAppUsers(users: readonly Uint8Array[]): Promise<readonly Uint8Array[]>;
  /** Returns one item for each user, in order, without checking who can see the user. */
  getNames(userIds: readonly UserId[]): Promise<readonly (IndexedName | undefined)[]>;
  callChannels(call: keyof ChannelOperations, argument: unknown): Promise<unknown>;
  findAppRole(user: Uint8Array): Promise<string | undefined>;
  /** Ends all sessions of any guests among the given users, because they have left the only group they belong to. */
  revokeGuests(users: readonly Uint8Array[]): Promise<void>;
  /** Accepts at most 500 users. Unknown users are omitted. */
  getPresenceSettings(users: readonly Uint8Array[]): Promise<readonly PresenceSettings[]>;
  /**
   * Returns the subset of the given users whose presence visibility is different for the viewer than for a stranger.
   * Accepts at most 500 users.
   */
  getRelationships(
    viewer: Uint8Array,
    users: readonly Uint8Array[],
  ): Promise<readonly Relationship[]>;
  recordButtonPress(press: SystemButtonPress): Promise<void>;
  /** Returns a CreateReportResponse. Rejects with RATE_LIMITED, BAD_TEXT or USER_UNKNOWN. */
  report(caller: Caller, matter: ReportSubject): Promise<object>;
  /** Returns the policy that applies to this client. */
  getSignupPolicy(client: Pick<CallerContext, 'address' | 'isLocal'>): Promise<SignupPolicy>;
  getSignInMethods(): Promise<SignInMethods>;
  /** Returns the key that browsers use to subscribe to push notifications. */
  webPushKey(): Promise<string>;
  /** Only updates the fields that are provided. */
  setStatus(caller: Caller, change: { status?: string; statusText?: string }): Promise<UserStatus>;
  /** Rejects with USER_UNKNOWN if the user does not exist. */
  getStatus(caller: Caller, userId: string): Promise<UserStatus>;
  /** Advances the last-seen times of users and devices. These times never move backward. */
  recordSeen(seen: readonly LastSeenUpdate[]): Promise<void>;
}
