/** Push notification types, and the interfaces that the push worker depends on. */
import type { Metered } from '../../core/monitoring/observe.ts';
import type { Caller, PushPreview, PushProvider } from '../accounts/identity/contract.ts';
import type { JobKind } from '../../platform/jobs/job.ts';
import type { ApplicationId } from '../../core/rules/application.ts';
import type { CallOutcome } from '../../platform/outbound/circuit-breaker.ts';

/**
 * `message`: a new message. `read`: the message was read on another device, so its notification is removed. `notice`:
 * sent by a service. `test`: requested by the user or the operator's canary. `call`: an incoming call.
 */
export type PushKind = 'message' | 'read' | 'notice' | 'test' | 'call';

/** An incoming call. Its IDs are in their API form. */
export interface CallPush {
  readonly conversationId: string;
  readonly callerUserId: string;
  /** The users to notify. */
  readonly ringing: readonly string[];
  readonly groupName: string;
  readonly isEncrypted: boolean;
  readonly lifeMs: number;
}

export interface CallPusher {
  pushCall(call: CallPush): Promise<void>;
  /** Removes the notification from the devices of a user who answered or declined. */
  retractCall(conversationId: string, userId: string): Promise<void>;
}

/** The user's unread conversations, by the last six characters of their IDs. Replies before `repliesFrom` are read. */
export type PushMarkers = Record<string, readonly [readThrough: number, repliesFrom?: number]>;

/** A row of an end-to-end encrypted conversation. `ciphertext` is Base64-encoded, and only a commit has `previous`. */
export interface EncryptedRow {
  readonly senderUserId: string;
  readonly clientMessageId: string;
  readonly mlsEpoch: number;
  readonly ciphertext: string;
  readonly previous?: number;
}

/** An encrypted message, and the commit whose secret encrypted it, in case the device has not processed that commit. */
export interface EncryptedContent extends EncryptedRow {
  readonly commit?: EncryptedRow | undefined;
}

/** A notification in the form passed to every provider. */
export interface PushMessage {
  readonly kind: PushKind;
  /** The language of the text that replaces an empty body. */
  readonly language?: string;
  /** At most 32 base64url characters. A later notification with the same ID replaces this one. */
  readonly collapseId: string;
  /** If true, the notification is silent and does not need to wake the phone. */
  readonly isQuiet: boolean;
  /** How long the provider retains the notification for an offline device. */
  readonly lifeMs: number;
  /** Undefined if unknown, in which case the app keeps its current badge. */
  readonly badge: number | undefined;
  /** The badge by the rule of the web client's title. Only Web Push sends it. */
  readonly titleCount?: number | undefined;
  /** The replies, keywords and `@here` that the title adds to `titleCount`. */
  readonly extraCount?: number | undefined;
  /** A function, because only browsers need the result. */
  readonly listMarkers?: (() => PushMarkers) | undefined;
  /** The sender of an encrypted DM. Only browsers receive this, because their push service cannot read the payload. */
  readonly senderName?: string;
  /** Only browsers receive this, and only as much of it as fits. */
  readonly encrypted?: EncryptedContent | undefined;
  /** The number of messages that this notification represents. Only notifications about messages have it. */
  readonly count?: number;
  /** If empty, the app supplies its own text. */
  readonly title: string;
  readonly body: string;
  readonly data: Readonly<Record<string, string | number>>;
}

export type MobileProvider = 'apns' | 'fcm';

/** Ends the recorded response to a request that used an application's own credentials. */
export const OWN_CREDENTIALS = ' (application credentials)';

export interface PushTarget {
  /** A UUID, like all IDs in this file. */
  readonly device: string;
  readonly provider: PushProvider;
  readonly token: string;
  readonly preview: PushPreview;
  /** The named application of the device's user, whose credentials apply. */
  readonly application?: ApplicationId;
}

/**
 * `taken`: the provider accepted the notification. `gone`: the token no longer reaches the device. `refused`: rejected,
 * and a retry would be rejected too. `later`: a retry may succeed.
 */
export interface PushResult {
  readonly is: 'taken' | 'gone' | 'refused' | 'later';
  /** The status code and reason, to be recorded in the ledger. */
  readonly text: string;
  /** The retry delay requested by the provider. */
  readonly retryAfterMs?: number;
  /** The cause of `later`. Undefined if the notification only waits for its turn. */
  readonly failure?: Exclude<CallOutcome, 'ok'>;
  /** True if the service throttled the request, and may ban a server that keeps retrying. */
  readonly isThrottled?: boolean;
  /** True if the application's own credentials apply. */
  readonly isOwn?: boolean;
}

export interface Provider {
  /** Never rejects. */
  send(target: PushTarget, message: PushMessage): Promise<PushResult>;
  /** Returns the target's failure domain: a host, or the provider as a whole. */
  getFailureDomain(target: PushTarget): string;
  stop(): Promise<void>;
}

export interface LiveDevice {
  readonly device: string;
  /** When the client last sent a frame, and when the user was last active on the device. Both use this process's clock. */
  readonly heardMs: number;
  readonly usedMs: number;
}

/** Looks up users' connections across all gateways. */
export interface LiveUsers {
  /** Does not wait for slow gateways. A gateway that does not respond is treated as having no connections. */
  getDevices(
    recipients: readonly { user: string; conversation?: string; sequence?: number }[],
  ): Promise<ReadonlyMap<string, readonly LiveDevice[]>>;
}

/** Looks up account data. All IDs are UUIDs. */
export interface UserLookup {
  /** Returns display names. */
  getNames(users: readonly string[]): Promise<ReadonlyMap<string, string>>;
  /** Returns, for each pair of users, whether either has blocked the other. */
  areBlocked(pairs: readonly (readonly [string, string])[]): Promise<readonly boolean[]>;
}

export interface NoticeRequest {
  /** The application's reference to the user, which replaces `userId`. */
  readonly user?: string;
  readonly userId: string;
  readonly title: string;
  readonly body: string;
  readonly data: Readonly<Record<string, string>>;
  /** A UUID, or '' if there is none. */
  readonly requestId: string;
}

/** The push-related methods that gateways call, in addition to the account methods. */
export interface PushCalls {
  webPushKey(): Promise<string>;
  testPush(
    caller: Caller,
    deviceId: string,
  ): Promise<{ readonly taken: boolean; readonly answer: string }>;
  /** Rejects with SCOPE_REQUIRED unless the token belongs to a service that is allowed to notify users. */
  notify(
    serviceToken: string,
    request: NoticeRequest,
  ): Promise<{ readonly notificationId: string; readonly devices: number }>;
}

/** A node's workers, on the main thread or on their own threads. */
export interface PushThreads extends Metered {
  start(): void;
  stop(): Promise<void>;
  /** Makes the workers poll the queue for a short time. */
  expectDue(): void;
}

export const PUSH_JOB: JobKind = {
  name: 'sending push notifications',
  table: 'parley_consumers.positions',
};
