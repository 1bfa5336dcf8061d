/** The live protocol's limits, and the token bucket that rate-limits a connection's frames. */
import { ATTACHMENTS_MAX } from '../../core/portable/limits.ts';
import type { SpamSettings } from './spam-limits.ts';

export {
  ATTACHMENTS_MAX,
  BODY_CODE_POINTS_MAX,
  DESCRIPTION_CODE_POINTS_MAX,
  GROUP_MENTIONS_MAX,
  NAME_CODE_POINTS_MAX,
  THUMBNAIL_BYTES_MAX,
  TOPIC_CODE_POINTS_MAX,
} from '../../core/portable/limits.ts';

export const FRAME_BYTES_MAX: number = 256 * 1024;
export const CONTENT_BYTES_MAX: number = 64 * 1024;
/** The maximum size of a commit that changes an encrypted conversation's keys. Such a commit includes data for every member. */
export const COMMIT_BYTES_MAX: number = 128 * 1024;
/** The minimum and maximum retention period for a conversation. */
export const RETENTION_MS_MIN: number = 3_600_000;
export const RETENTION_MS_MAX: number = 100 * 365 * 24 * 3_600_000;
/** The maximum number of messages that one call can hide. */
export const HIDE_MAX = 1000;
export const SLOW_MODE_MS_MAX: number = 24 * 3_600_000;
export const FALLBACK_CODE_POINTS_MAX = 500;
export const URL_CODE_POINTS_MAX = 2048;
export const LINK_TITLE_CODE_POINTS_MAX = 300;
export const EMOJI_CODE_POINTS_MAX = 32;
export const EXPIRE_AFTER_MS_MAX: number = 100 * 365 * 24 * 3_600_000;
/** The same number of files that an unencrypted message can reference: its attachments, their thumbnails and its link preview image. */
export const ENCRYPTED_MEDIA_MAX: number = 2 * ATTACHMENTS_MAX + 1;
export const PREVIEW_BYTES_MAX = 4096;
export const CUSTOM_BYTES_MAX: number = 16 * 1024;
export const MENTIONS_MAX = 500;
export const MEMBERS_REQUEST_MAX = 10_000;
/** The maximum number of new members to look up without first checking with the store that the group has room for them. */
export const MEMBERS_UNCHECKED_MAX = 50;

/** The allowed values of fields. The first value of each list is the default. */
export const ROLES = ['member', 'admin', 'owner'] as const;
export const NOTIFY_LEVELS = ['all', 'mentions', 'none'] as const;
export const ENCRYPTION_MODES = ['none', 'mls'] as const;
export const HISTORY_POLICIES = ['from_join', 'all'] as const;
export const SEND_POLICIES = ['all', 'admins'] as const;
export const ADD_POLICIES = ['admins', 'all'] as const;
export const CONVERSATION_ORDERS = ['activity', 'creation'] as const;
export const SEARCH_ORDERS = ['newest', 'best'] as const;
export const PUSH_MODES = ['full', 'heads'] as const;
export const TYPING_STATES = ['typing', 'stopped'] as const;

/** The fields that an update can change. */
export const CONVERSATION_FIELDS = [
  'name',
  'description',
  'pictureMediaId',
  'settings',
  'keepMs',
  'channel',
  'topic',
  'archived',
  'messageTimerMs',
  'membersCanPin',
  'membersCanSetTopic',
] as const;
export const MY_FIELDS = [
  'notify',
  'notifyOverride',
  'muteUntilMs',
  'archived',
  'pinned',
  'markedUnread',
  'clearedThrough',
] as const;

export const RESUME_CURSORS_MAX = 50;
export const RESUME_ROWS_MAX = 256;
export const RESUME_BYTES_MAX: number = 256 * 1024;
export const CONVERSATIONS_PER_FRAME = 50;
export const PAGE_DEFAULT = 50;
export const PAGE_MAX = 200;
export const RECENT_CONVERSATIONS = 5;

export const FOCUS_CONVERSATIONS_MAX = 20;
export const FOCUS_USERS_MAX = 200;
export const MARKERS_PER_REPORT_MAX = 1000;
/** Enough for a full report every 100 ms. Each marker becomes a store command. */
export const MARKERS_PER_SECOND_MAX = 10_000;
export const MARKERS_BURST_MAX = 20_000;
/** The maximum number of frames that a client can send before it receives the response to its hello. */
export const EARLY_FRAMES_MAX = 64;
/** The maximum number of conversations whose gaps are tracked individually. Beyond this limit, a single gap covers all conversations. */
export const GAPS_MAX = 1000;

/**
 * The maximum number of in-flight pages of messages and rows per connection. Each page can be up to 512 KiB. A page is
 * in flight while it is being read from the store or is waiting for the client to read earlier pages. The socket buffer
 * is large enough to hold all in-flight pages at once.
 */
export const PAGES_IN_FLIGHT_MAX = 8;
/**
 * How long a page can wait for the client to catch up, on top of the time needed to send the preceding bytes at the
 * minimum rate.
 */
export const SPACE_WAIT_MS = 30_000;
export const READ_BYTES_PER_SECOND_MIN: number = 32 * 1024;

export const TYPING_INTERVAL_MS = 3000;
export const MARKER_INTERVAL_MS = 200;
export const MARKER_INTERVAL_LARGE_MS = 2000;
/** How long after a group message its delivery marker may wait for a read. Keep it well below the wait before a push. */
export const DELIVERY_HOLD_MS = 2000;
export const TOKEN_INTERVAL_MS = 10_000;
/** How often a connection renews its sync position, which usually needs no query. */
export const CHECK_INTERVAL_MS: number = 5 * 60_000;
/** Gateways stagger marker resends for different users over this period. */
export const MARKER_RESEND_SPREAD_MS = 60_000;
/** The share of connections that are audited for missed pushes in each check interval. */
export const AUDIT_SHARE = 0.01;
export const AUTH_WARNING_MS = 60_000;
/** How often a connection with an expired token checks whether its grace period still lasts. */
export const GRACE_CHECK_MS = 10_000;
/**
 * How often connection deadlines are checked. Clients that are asked to reconnect elsewhere at the same time add their
 * own jitter.
 */
export const DRAIN_STEP_MS = 100;
/** How long a connection stays open after the client has been told to reconnect elsewhere. */
export const DRAIN_CLOSE_MS = 5000;
export const FLOW_INTERVAL_MS = 1000;
export const RECONNECT = { baseMs: 500, maxMs: 30_000 } as const;

/** The configurable limits. The server's configuration has a section with the same structure. */
export interface ConnectionLimits extends SpamSettings {
  readonly helloTimeoutMs: number;
  readonly pingIntervalMs: number;
  readonly pingTimeoutMs: number;
  readonly frameRate: number;
  readonly frameBurst: number;
  readonly requestRate: number;
  /** `off` disables the per-minute limits for users and addresses. */
  readonly rateLimits: 'on' | 'off';
  readonly inflightRequestsMax: number;
  readonly inflightSendsMax: number;
  readonly socketBufferSoftBytes: number;
  readonly socketBufferHardBytes: number;
  readonly connectionsMax: number;
  /** The minimum number of brokers at which routes and presence are scoped. */
  readonly scopedRoutesNodesMin: number;
  /** The minimum number of brokers at which Links defer markers and receipts. */
  readonly deferredRecordsNodesMin: number;
  readonly electionTimeoutMs: number;
  readonly roundTripMs: number;
  readonly syncTokenTtlMs: number;
}

/** Refills at `rate` tokens per second, up to a maximum of `burst`. The caller passes the current time to `take`. */
export class TokenBucket {
  readonly #rate: number;
  readonly #burst: number;
  #tokens: number;
  #atMs: number;

  constructor(rate: number, burst: number, nowMs: number) {
    this.#rate = rate;
    this.#burst = burst;
    this.#tokens = burst;
    this.#atMs = nowMs;
  }

  /** Tries to take tokens. Returns 0 on success, or the number of milliseconds until enough tokens will be available. */
  take(nowMs: number, count = 1): number {
    const refilled = this.#tokens + ((nowMs - this.#atMs) * this.#rate) / 1000;
    this.#tokens = Math.min(this.#burst, refilled);
    this.#atMs = nowMs;
    if (this.#tokens >= count) {
      this.#tokens -= count;
      return 0;
    }
    return Math.max(1, Math.ceil(((count - this.#tokens) * 1000) / this.#rate));
  }
}
