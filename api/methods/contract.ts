/** The types shared by the API methods and the live protocol. */
import type { PolicyLookup } from '../../core/rules/permissions.ts';
import type { Plain, Sparse } from '../../proto/codec.ts';
import type {
  ClientFrame as ClientFrameMessage,
  ServerFrame as ServerFrameMessage,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import type { Content as ContentMessage } from '../../proto/gen/parley/v1/content_pb.ts';
import type { Caller } from './caller.ts';
import type { ConnectionLimits } from '../validation/limits.ts';
import type { MethodName } from '../methods/method-names.ts';
import type { PolicyCache } from './policy-cache.ts';

export type ClientFrame = Plain<ClientFrameMessage>;
export type ServerFrame = Exclude<Sparse<ServerFrameMessage>, Uint8Array>;
export type Content = Plain<ContentMessage>;

/** The context shared by all connections of a gateway. It contains no services. */
export interface GatewayContext {
  readonly limits: ConnectionLimits;
  readonly featureLevel: number;
  readonly features: readonly string[];
  /** Doubles with each split, even while a routine is waiting. */
  readonly shardCount: number;
  readonly initialShardCount: number;
  /** Whether a send hook may apply to the caller's content of this kind, or of any kind if it is omitted. */
  readonly hasSendHook: (caller: Caller, kind?: string) => boolean;
  readonly getPolicy: PolicyLookup;
  readonly policyCache: PolicyCache;
  epoch(): number;
  wallMs(): number;
  /** Returns how much longer the caller's expired token is accepted because of a database outage, or 0. */
  getGraceMs(caller: Caller): number;
  /** For each shard, the index up to which this gateway has received all data addressed to it. */
  feedPositions(): readonly number[];
  /** Whether requests to the shard are known to fail, for example because a majority of its replicas is down. */
  isShardUnavailable(shard: number): boolean;
  /** Saves calling `isShardUnavailable` for every shard. */
  listUnavailableShards?(): number[];
  /** Call this before reading a directory. Returns undefined unless the user's route is scoped or can become scoped. */
  observeDirectory?(user: Uint8Array): DirectoryObserver | undefined;
  /** Returns true if the user is cached as existing. Otherwise, the user must be looked up. */
  isKnownUser?(user: Uint8Array): boolean;
  canScopeRoute?(user: Uint8Array): boolean;
  /** Returns the shards that acknowledge the user's own joins only once they are in the directory. */
  listConfirmedShards?(user: Uint8Array): ReadonlySet<number>;
  encodeContent(content: Content): Uint8Array;
  /** Decodes stored content, and skips the fields that a newer version wrote. */
  readonly decodeContent: (bytes: Uint8Array) => Content;
  /** Returns the size of an encoded message in a page. A heavily formatted message counts as larger than it is. */
  readonly getMessageBytes: (message: Uint8Array) => number;
  hashPayload(clientMessageId: Uint8Array, body: Uint8Array): Uint8Array;
  /** Returns 16 unpredictable bytes formatted as a UUID. */
  newUuid(): Uint8Array;
  /** Reads a call's request in the connection's encoding. */
  readRequest(method: MethodName, request: unknown): unknown;
  /** Authorizes and rate-limits a send or call on a live connection, or throws the rejection. */
  admitFrame(method: MethodName, caller: Caller): void;
  /** Whether a group has 100 or more members, based on the rows seen so far. */
  isLargeGroup(conversation: Uint8Array): boolean;
  /** Called when the user changes their status or its visibility. */
  onStatusChange(user: Uint8Array): void;
  /** Returns the time of the conversation's latest push seen by this gateway, or 0 if none. */
  lastSeenMs(conversation: Uint8Array): number;
  readonly quality: QualityObserver;
  readonly checks: SyncChecks;
  countConnections(): number;
}

/** Decides when a connection must query the stores instead of relying on the feeds. */
export interface SyncChecks {
  /** Increases whenever every connection must run one check. */
  readonly generation: number;
  /** Whether a resume may skip the wait for couriers, because the user's home shard reports late joins. */
  deliversLateJoins(user: Uint8Array): boolean;
  /** Whether the user's route requires a check in this period. */
  isRequired(user: Uint8Array): boolean;
  /** Call this once per connection and period. Returns true if the connection is selected for an audit. */
  drawAudit(): boolean;
  /** Whether the gateway may have forgotten a push with this time. */
  mayHaveForgotten(conversation: Uint8Array, timeMs: number): boolean;
  /** Makes every connection run a check at the end of its current period. */
  checkAll(): void;
}

/** Callbacks through which connections report quality-of-service events. */
export interface QualityObserver {
  /** Called when a reconnecting device has caught up. */
  onSynced(tookMs: number): void;
  /** Called when a check finds conversations with changes that were not pushed. */
  onMissedPushes(conversations: number): void;
  /** Called when a device has messages that are missing from the log. */
  onLostMessages(count: number): void;
  /** Records how long the client spent trying to connect before this connection was established. */
  outage(ms: number): void;
}

/** A user's presence as visible to others. */
export interface VisiblePresence {
  readonly userId: string;
  readonly status: string;
  /** 0 if the user is online, has never been seen, or hides their last-seen time. */
  readonly lastSeenTimeMs: number;
  /** The time of the last profile change. Absent if there was no recent change. */
  readonly updateTimeMs?: number;
}

/** The response of a unary method: protobuf bytes from the store, or a plain object. */
export type Response = Uint8Array | object;

export interface ReportedMarker {
  readonly conversation: Uint8Array;
  readonly conversationId: string;
  readonly deliveredThrough: number;
  readonly readThrough: number;
}

/** Receives the concatenated raw IDs of a user's conversations, or undefined if the read failed. */
export type DirectoryObserver = (open: Uint8Array | undefined) => void;
