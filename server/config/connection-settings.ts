/** The last part of the configuration table (config-table.ts), which has the limits for connections and requests. */
import { choice, integer, live, type EntryOf } from './config-entry.ts';
import type { Secret } from '../../services/system/secret.ts';

export interface ConnectionConfig {
  readonly helloTimeoutMs: number;
  readonly pingIntervalMs: number;
  readonly pingTimeoutMs: number;
  readonly frameRate: number;
  readonly frameBurst: number;
  readonly requestRate: number;
  readonly rateLimits: 'on' | 'off';
  readonly redisUrl: Secret;
  readonly inflightRequestsMax: number;
  readonly inflightSendsMax: number;
  readonly socketBufferSoftBytes: number;
  readonly socketBufferHardBytes: number;
  readonly connectionsMax: number;
}

const KIB = 1024;
const MIB = 1024 * KIB;
const GIB = 1024 * MIB;

export const CONNECTION_SETTINGS: {
  readonly [N in keyof ConnectionConfig]: EntryOf<ConnectionConfig[N]>;
} = {
  helloTimeoutMs: integer(
    5_000,
    'ms',
    { min: 100, max: 60_000 },
    'Time allowed for a new connection to send its hello frame.',
  ),
  pingIntervalMs: integer(
    25_000,
    'ms',
    { min: 100, max: 300_000 },
    'Interval between pings on an open connection.',
  ),
  pingTimeoutMs: integer(
    10_000,
    'ms',
    { min: 100, max: 300_000 },
    'Time to wait for a pong before the connection is considered dead.',
  ),
  frameRate: integer(
    200,
    'frames/s',
    { min: 1, max: 1_000_000 },
    'Sustained rate limit per connection, in frames per second. All connections of a user together have the same per-minute request limit as a single connection.',
  ),
  frameBurst: integer(
    1_000,
    'frames',
    { min: 1, max: 1_000_000 },
    'Maximum burst of frames per connection.',
  ),
  requestRate: live(
    integer(
      600,
      'requests/min',
      { min: 1, max: 10_000_000 },
      'Rate limit for HTTP requests per minute, across all protocols. It applies per user, or per address (IPv6: /64 network) for unauthenticated requests. Further requests fail with RATE_LIMITED. Sign-ins over live connections also count. The same limit applies to invalid tokens per address.',
    ),
  ),
  rateLimits: live(
    choice(
      ['on', 'off'],
      'Whether to enforce per-minute rate limits for each user and address across all connections and protocols. Per-connection burst limits and failed sign-in limits always apply.',
    ),
  ),
  redisUrl: {
    type: 'secret',
    default: '',
    unit: 'redis:// URLs',
    pattern: /^$|^rediss?:\/\/[^\s,]+(,rediss?:\/\/[^\s,]+)*$/,
    reloadable: false,
    doc: 'URL of a Redis (or Valkey) server for shared rate limit counters, such as rediss://parley:secret@redis.example:6379/0 (`rediss` enables TLS). With Redis, limits per user and per address apply to the whole cluster. Comma-separated URLs of Redis Cluster nodes or Sentinels are tried in order. The user, password and database apply to Redis; for Sentinels, add `?sentinelPassword=…`, `sentinelUsername` or `sentinelMaster` if needed. Presence is also published to Redis for other programs (`PARLEY_PRESENCE`). The server keeps running if Redis is unavailable. If empty, each node enforces limits separately.',
  },
  inflightRequestsMax: integer(
    256,
    'requests',
    { min: 1, max: 65_536 },
    'Maximum in-flight requests per connection.',
  ),
  inflightSendsMax: integer(
    32,
    'sends',
    { min: 1, max: 32 },
    'Maximum in-flight sends per connection and conversation. This is also the deduplication window for retried sends.',
  ),
  socketBufferSoftBytes: integer(
    MIB,
    'bytes',
    { min: 16 * KIB, max: GIB },
    'Send buffer size above which messages to a slow connection are replaced by gaps that the client fetches later.',
  ),
  socketBufferHardBytes: integer(
    4 * MIB,
    'bytes',
    { min: 32 * KIB, max: GIB },
    'Send buffer size at which a slow connection is closed with SLOW_CONSUMER.',
  ),
  connectionsMax: integer(
    100_000,
    'connections',
    { min: 1, max: 10_000_000 },
    'Maximum live connections per process. Further connections are rejected with TOO_MANY_CONNECTIONS.',
  ),
};
