/**
 * The table of all settings, with their units, bounds, defaults and descriptions. Flags, environment variables,
 * docs/reference/configuration.md and startup validation are all derived from it (config.ts). There are no special
 * values for "unlimited" or "absent". Every setting has a value once loaded.
 */
import { isAddressRange } from '../../gateways/client-addresses.ts';
import { FEATURES } from '../../gateways/api/offered.ts';
import { PORT, choice, integer, live, path, site, text, type EntryOf } from './config-entry.ts';
import { BACKUP_SETTINGS, type BackupConfig } from './backup-settings.ts';
import { BOT_SETTINGS, type BotConfig } from './bot-settings.ts';
import { CONNECTION_SETTINGS, type ConnectionConfig } from './connection-settings.ts';
import { LOG_SETTINGS, type LogConfig } from './log-settings.ts';
import { MEDIA_SETTINGS, type MediaConfig } from './media-settings.ts';
import { SNAPSHOT_SETTINGS, type SnapshotConfig } from './snapshot-settings.ts';
import { EVENT_SETTINGS, type EventConfig } from './event-settings.ts';
import { PUSH_SETTINGS, type PushConfig } from './push-settings.ts';
import type { Secret } from '../../services/system/secret.ts';
import { SIGN_IN_SETTINGS, type SignInConfig } from './sign-in-settings.ts';
import { DAY, GIB, KIB, MIB, MINUTE } from '../../core/units.ts';

/** A node's roles: storing conversations, serving users, and sending notifications. */
export type Role = 'broker' | 'gateway' | 'worker';
export type SignupMode = 'open' | 'invite' | 'closed';
export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal' | 'silent';

/** All settings, fully populated and frozen. The names are the flag names in camel case. */
export interface Config
  extends ConnectionConfig,
    EventConfig,
    MediaConfig,
    LogConfig,
    SnapshotConfig,
    PushConfig,
    BotConfig,
    SignInConfig,
    BackupConfig {
  readonly host: string;
  readonly httpPort: number;
  readonly wsPort: number;
  readonly httpIdleTimeoutMs: number;
  readonly tlsCertFile: string;
  readonly tlsKeyFile: string;
  readonly grpcPort: number;
  readonly grpcHost: string;
  readonly roles: readonly Role[];
  readonly nodeId: number;
  readonly clusterNodes: readonly string[];
  readonly clusterGateways: readonly string[];
  readonly clusterReplicas: number;
  readonly electionTimeoutMs: number;
  readonly nodeTlsCertFile: string;
  readonly nodeTlsKeyFile: string;
  readonly nodeTlsCaFile: string;
  readonly publicUrl: string;
  readonly webSocketUrl: string;
  readonly gatewayUrl: string;
  readonly region: string;
  readonly allowedOrigins: readonly string[];
  readonly trustedProxies: readonly string[];
  readonly dataDir: string;
  readonly keyFile: string;
  readonly postgresUrl: Secret;
  readonly postgresPoolMax: number;
  readonly projections: 'off' | 'on';
  readonly upgrade: 'finish' | 'hold';
  readonly logLevel: LogLevel;
  readonly drainDeadlineMs: number;
  readonly shards: number;
  readonly walSegmentBytes: number;
  readonly walBytesMax: number;
  readonly walReserveBytes: number;
  readonly diskFreePercentMin: number;
  readonly flushIntervalMs: number;
  readonly flushBytesMax: number;
  readonly stateCacheBytes: number;
  readonly residentBytesMax: number;
  readonly uncommittedShardBytesMax: number;
  readonly uncommittedStoreBytesMax: number;
  readonly syncTokenTtlMs: number;
  readonly groupMembersMax: number;
  readonly groupHeadsMembersMin: number;
  readonly editWindowMs: number;
  readonly featuresOff: readonly string[];
  readonly presence: 'on' | 'off';
  readonly encryption: 'auto' | 'optional' | 'on' | 'off';
  readonly vaultBytesMax: number;
  readonly historyMs: number;
  readonly undeliveredMs: number;
  readonly erasedMs: number;
  readonly signup: SignupMode;
  readonly tokenIssuer: string;
  readonly accessTokenTtlMs: number;
  readonly refreshTtlMs: number;
  readonly refreshTotalTtlMs: number;
  readonly refreshGraceMs: number;
  readonly passwordMemoryKib: number;
  readonly passwordQueueMax: number;
  readonly loginFailuresMax: number;
  readonly loginWindowMs: number;
  readonly auditMs: number;
}

type ConfigTable = { readonly [N in keyof Config]: EntryOf<Config[N]> };

/** Matches a node's number and the address at which other nodes reach it. */
export const CLUSTER_NODE: RegExp = /^(\d{1,3})=([A-Za-z0-9.:_-]+:\d{1,5})$/;
const HOST = /^[A-Za-z0-9.:_-]+$/;

/** Sections exist for readers of docs/reference/configuration.md, and list their settings in this order. */
export const CONFIG_TABLE: ConfigTable = {
  host: text(
    '127.0.0.1',
    HOST,
    'address',
    'Listen address for the HTTP and WebSocket ports. The default accepts local connections only. Use 0.0.0.0 to accept connections from the network, and enable TLS with `PARLEY_TLS_CERT_FILE` or a reverse proxy.',
  ),
  httpPort: integer(
    8080,
    'port',
    PORT,
    'Port for the web client, REST and `/v1/ws`. 0 selects a free port, shown in the ready line.',
  ),
  wsPort: integer(
    0,
    'port',
    PORT,
    'A second port that serves only WebSockets; `GET /v1/meta` announces it to clients. The optional library uWebSockets.js serves it if you have installed it, and `ws` otherwise; the log reports which. 0 means any free port with uWebSockets.js, and no second port without it. Set a number when a firewall or proxy must know the port.',
  ),
  httpIdleTimeoutMs: integer(
    65_000,
    'ms',
    { min: 1_000, max: 3_600_000 },
    'Keep-alive timeout for idle HTTP connections. It must exceed the idle timeout of your load balancer (AWS 60 s, Google 600 s). Otherwise some requests are sent on a connection that has just closed and fail with a 502.',
  ),
  tlsCertFile: path(
    '',
    'PEM file with the certificate chain for the HTTP port. Together with `PARLEY_TLS_KEY_FILE`, it enables TLS 1.2 and 1.3, including for WebSockets; PARLEY_WS_PORT then opens only if set to a port number. Renewed certificates are reloaded within seconds, without a restart. If empty, TLS is disabled.',
  ),
  tlsKeyFile: path('', 'PEM file with the unencrypted private key for the certificate.'),
  grpcPort: integer(
    8081,
    'port',
    PORT,
    'Port of `broker.v1` for internal services. 0 selects a free port, shown in the ready line.',
  ),
  grpcHost: text(
    '127.0.0.1',
    HOST,
    'address',
    'Listen address for the gRPC port. The port is unencrypted and intended for internal services. Do not expose it to public networks.',
  ),
  roles: {
    type: 'list',
    default: ['broker', 'gateway'],
    unit: 'roles',
    pattern: /^(broker|gateway|worker)$/,
    reloadable: false,
    doc: 'Roles of this node. `broker` stores conversations. `gateway` serves clients and services. `worker` sends push notifications and can be combined with other roles; if no node has this role, the gateways send them. On a `broker`-only node, the HTTP port serves only health checks and `/metrics`. A `gateway`-only node stores only what it needs to reach the other nodes, and must be listed in PARLEY_CLUSTER_GATEWAYS.',
  },
  nodeId: integer(
    1,
    'number',
    { min: 1, max: 255 },
    'ID of this node in `PARLEY_CLUSTER_NODES` or `PARLEY_CLUSTER_GATEWAYS`. The ID is tied to the data directory.',
  ),
  clusterNodes: {
    type: 'list',
    default: [],
    unit: 'number=host:port',
    pattern: CLUSTER_NODE,
    reloadable: false,
    doc: 'IDs and peer addresses of all cluster nodes that store conversations: `1=10.0.0.1:8082,2=10.0.0.2:8082,3=10.0.0.3:8082`. This list, the key file and `PARLEY_POSTGRES_URL` must be the same on every node. If empty, the node runs standalone.',
  },
  clusterGateways: {
    type: 'list',
    default: [],
    unit: 'number=host:port',
    pattern: CLUSTER_NODE,
    reloadable: false,
    doc: 'Additional nodes that serve clients but store no conversations: `4=10.0.0.4:8082,5=10.0.0.5:8082`. Each needs its own node ID and PARLEY_ROLES=gateway. Must be the same on every node.',
  },
  clusterReplicas: integer(
    3,
    'nodes',
    { min: 3, max: 7 },
    'Number of replicas of each conversation, limited by the number of nodes. The cluster tolerates the loss of a minority: 1 of 3, or 2 of 5. In a larger cluster, each node stores a subset of the conversations. Must be the same on every node.',
  ),
  electionTimeoutMs: integer(
    250,
    'ms',
    { min: 250, max: 2_000 },
    'Time without a heartbeat after which another node takes over a shard. Leaders send five heartbeats in this time. A higher value suits busy or distant machines: idle nodes use less CPU and pauses cause fewer elections, but failover takes longer. Use the same value on every node.',
  ),
  nodeTlsCertFile: path(
    '',
    'PEM file with the certificate chain that identifies this node to its peers. It must name the node’s host in `PARLEY_CLUSTER_NODES`, or `parley-node`, and allow both client and server authentication. This file and the key and CA files are reloaded within seconds, without a restart. If empty, nodes authenticate with the key file.',
  ),
  nodeTlsKeyFile: path('', 'PEM file with the unencrypted private key for the certificate.'),
  nodeTlsCaFile: path(
    '',
    'PEM file with the CAs that sign node certificates. No other CAs are trusted.',
  ),
  publicUrl: site(
    'Public URL of a server behind a proxy or load balancer, such as https://chat.example.org. If empty, the listen address and port are used.',
  ),
  webSocketUrl: text(
    '',
    /^$|^wss?:\/\/[^\s]+$/,
    'URL',
    'WebSocket URL that `GET /v1/meta` advertises when PARLEY_WS_PORT is behind a proxy. If empty, it is `/v1/ws` under PARLEY_PUBLIC_URL, or the port itself if that is also empty.',
  ),
  gatewayUrl: site(
    'URL of this specific node in a cluster with several gateways, such as https://gw4.example.org. Every node lists it in `GET /v1/gateways` so that clients can fail over. If empty, `PARLEY_PUBLIC_URL` is used; if that is also empty, other nodes do not list this node.',
  ),
  region: text(
    '',
    /^[A-Za-z0-9._-]{0,64}$/,
    'name',
    'Free-form region label for this node, such as `eu-west`. `GET /v1/gateways?region=eu-west` lists the gateways in that region first.',
  ),
  allowedOrigins: {
    type: 'list',
    default: [],
    unit: 'origins',
    pattern: /^https?:\/\/[^\s/]+$/,
    reloadable: false,
    doc: 'Comma-separated web origins that browsers may connect from, in addition to the server’s own. Other origins are rejected with ORIGIN_DENIED.',
  },
  trustedProxies: {
    type: 'list',
    default: [],
    unit: 'addresses or CIDR ranges',
    pattern: { test: isAddressRange },
    reloadable: false,
    doc: 'Addresses of trusted reverse proxies, such as 10.0.0.0/8,fd00::1. Rate limits for unauthenticated clients (PARLEY_REQUEST_RATE, PARLEY_LOGIN_FAILURES_MAX) apply per address. For a peer in this list, the client address is the right-most `X-Forwarded-For` address that is not in the list. For other peers, the header is ignored. The proxy must append to or replace that header. If a proxy is not listed, all clients behind it share one limit.',
  },
  dataDir: path(
    'data',
    'Directory for all server data. It is created if missing. Only one server can use it at a time.',
  ),
  keyFile: path(
    '',
    'File with the key that encrypts the data keys. If empty, the path is that of the data directory plus `.key`. The file is created (mode 0600) with a new data directory. Keep a copy elsewhere: the data cannot be read without it, and backups of the data directory do not include it.',
  ),
  postgresUrl: {
    type: 'secret',
    default: '',
    unit: 'postgresql:// URL',
    pattern: /^$|^postgres(ql)?:\/\/.+$/s,
    reloadable: false,
    doc: 'URL of the PostgreSQL-compatible database for accounts, such as postgresql://parley:secret@db.example/parley?sslmode=verify-full&sslrootcert=/etc/parley/db-ca.pem. Without `sslrootcert`, public CAs are trusted. Without `sslmode`, the connection is unencrypted. The modes are those of psql, except that `prefer` never falls back to cleartext; `require` alone does not verify the server’s identity. A pooler in transaction mode must support prepared statements (PgBouncer 1.21 and later: `max_prepared_statements`). If empty, Parley runs an embedded PostgreSQL in the data directory.',
  },
  postgresPoolMax: integer(
    4,
    'connections',
    { min: 1, max: 8 },
    'Maximum PostgreSQL connections per node for accounts. Files, search, push and events use separate pools, so allow 35 per node in `max_connections`.',
  ),
  projections: choice(
    ['off', 'on'],
    'Whether to copy conversations, members and messages to tables in the `parley_tables` schema of the accounts database. Unlike in the data directory, messages in these tables are not encrypted: anyone with database access can read them.',
  ),
  ...BACKUP_SETTINGS,
  upgrade: choice(
    ['finish', 'hold'],
    'How a new version treats data from an older version. `hold` allows rollback: nothing is written in a newer format, and features that need one are rejected. After one start with `finish`, older versions cannot open the data ([Upgrades](../operate/upgrades.md)).',
  ),
  logLevel: choice(
    ['info', 'trace', 'debug', 'warn', 'error', 'fatal', 'silent'],
    'Minimum log level. Logs never contain message content, tokens or passwords.',
  ),
  drainDeadlineMs: integer(
    8_000,
    'ms',
    { min: 500, max: 600_000 },
    'Time allowed after SIGTERM for clients to move and data to be flushed. The process then exits regardless, without losing acknowledged data.',
  ),
  shards: integer(
    16,
    'shards',
    { min: 1, max: 256 },
    'Number of shards for a new data directory, a power of two. It is fixed at creation; later changes are ignored with a warning.',
  ),
  walSegmentBytes: integer(
    64 * MIB,
    'bytes',
    { min: MIB, max: GIB },
    'Size of each write-ahead log segment file. Segments are zero-filled in advance.',
  ),
  walBytesMax: integer(
    GIB,
    'bytes',
    { min: 16 * MIB, max: 1024 * GIB },
    'Maximum flushed write-ahead log retained for node catch-up and for rebuilding a damaged state store. It also expires after 24 hours. A node that falls further behind needs a full state transfer, which takes longer.',
  ),
  walReserveBytes: integer(
    256 * MIB,
    'bytes',
    { min: MIB, max: 16 * GIB },
    'Size of a reserve file that is released when the disk is full, so that the server can still shut down and trim the log.',
  ),
  diskFreePercentMin: integer(
    5,
    '%',
    { min: 1, max: 50 },
    'Free disk space below which new messages, edits, groups and members are rejected. Reads, deletions, receipts and sign-ins continue to work.',
  ),
  flushIntervalMs: integer(
    15_000,
    'ms',
    { min: 10, max: 60_000 },
    'Interval at which applied rows are flushed to the state store, one shard at a time. Acknowledged messages are already in the write-ahead log, regardless of this setting.',
  ),
  flushBytesMax: integer(
    256 * MIB,
    'bytes',
    { min: 64 * KIB, max: GIB },
    'Size of unflushed rows in memory that triggers an early flush. Sends are rejected at twice this size.',
  ),
  stateCacheBytes: integer(
    64 * MIB,
    'bytes',
    { min: MIB, max: 1024 * GIB },
    'Size of the RocksDB block cache per store.',
  ),
  residentBytesMax: integer(
    512 * MIB,
    'bytes',
    { min: 4 * MIB, max: 1024 * GIB },
    'Maximum memory per store for cached conversation headers, about 1 KiB each. It is allocated on demand.',
  ),
  uncommittedShardBytesMax: integer(
    16 * MIB,
    'bytes',
    { min: MIB, max: 256 * MIB },
    'Maximum uncommitted bytes per shard. Above this limit, sends fail with OVERLOADED.',
  ),
  uncommittedStoreBytesMax: integer(
    256 * MIB,
    'bytes',
    { min: MIB, max: 256 * MIB },
    'Maximum uncommitted bytes across all shards of a store. This amount may have to fit in a single log frame.',
  ),
  syncTokenTtlMs: integer(
    30 * DAY,
    'ms',
    { min: MINUTE, max: 365 * DAY },
    'Maximum age of a sync token from which a device can resume. An older token requires a full resync.',
  ),
  groupMembersMax: live(
    integer(
      500,
      'members',
      { min: 2, max: 10_000 },
      'Maximum members per group. Adding more fails with GROUP_FULL. In a cluster, the value most recently changed on any node applies.',
    ),
  ),
  groupHeadsMembersMin: integer(
    100,
    'members',
    { min: 2, max: 10_000 },
    'Group size from which members who are not viewing the group receive only its head instead of every message.',
  ),
  editWindowMs: live(
    integer(
      2 * DAY,
      'ms',
      { min: 0, max: 3650 * DAY },
      'How long a message can be edited after it is sent. Later edits fail with EDIT_WINDOW_PASSED. In a cluster, the value most recently changed on any node applies.',
    ),
  ),
  featuresOff: {
    type: 'list',
    default: [],
    unit: 'features',
    pattern: new RegExp(`^(${FEATURES.join('|')})$`),
    reloadable: true,
    doc: `Features to disable, such as \`edit,reactions\`: ${FEATURES.map((name) => `\`${name}\``).join(', ')}. Requests for a disabled feature fail with FEATURE_DISABLED, and \`GET /v1/meta\` omits it so that clients hide it. \`profiles\`: users cannot change their name, photo or status text. \`receipts\`: read receipts are not shown. \`guests\`: joining by link requires an account.`,
  },
  presence: choice(
    ['on', 'off'],
    'Whether users see the presence (online, away or busy) of people they chat with. With `off`, `GET /v1/meta` omits the `presence` feature.',
  ),
  encryption: choice(
    ['auto', 'optional', 'on', 'off'],
    'End-to-end encryption (beta). `optional`: users can turn it on in a conversation. `on`: new direct conversations are also encrypted automatically. `auto`: `optional` in a new data directory, and `off` in one that was created before `optional` existed. `GET /v1/meta` lists the feature `optionalEncryption` for `optional`, and also `encryption` for `on`.',
  ),
  vaultBytesMax: live(
    integer(
      64 * MIB,
      'bytes',
      { min: MIB, max: 64 * GIB },
      'Maximum encrypted data per account that devices store in PostgreSQL to share end-to-end encrypted history with each other.',
    ),
  ),
  historyMs: live(
    integer(
      0,
      'ms',
      { min: 0, max: 36500 * DAY },
      'Message retention period. Older messages are deleted for everyone within a day. 0 keeps all messages. Must be the same on every node.',
    ),
  ),
  erasedMs: integer(
    28 * DAY,
    'ms',
    { min: 1_000, max: 30 * DAY },
    'Time after account deletion until the last traces are removed and the username can be reused. Account data is erased immediately, but may remain in unused file space until then.',
  ),
  undeliveredMs: live(
    integer(
      0,
      'ms',
      { min: 0, max: 36500 * DAY },
      'Retention period for messages that no recipient has received (2592000000 is 30 days). They are deleted within a day. 0 keeps them. Must be the same on every node.',
    ),
  ),
  ...MEDIA_SETTINGS,
  ...LOG_SETTINGS,
  ...SNAPSHOT_SETTINGS,
  signup: live(
    choice(
      ['open', 'invite', 'closed'],
      'Who can sign up: anyone, users with an invite code, or no one.',
    ),
  ),
  ...SIGN_IN_SETTINGS,
  tokenIssuer: text(
    'parley',
    /^[\x21-\x7e]{1,200}$/,
    '',
    'Issuer claim of access tokens. Change it when several clusters share the same clients.',
  ),
  accessTokenTtlMs: integer(
    10 * MINUTE,
    'ms',
    { min: 2_000, max: DAY },
    'Access token lifetime. A connection closes when its token expires unless the client presents a new one. Reducing the lifetime also affects tokens already issued.',
  ),
  refreshTtlMs: integer(
    30 * DAY,
    'ms',
    { min: MINUTE, max: 365 * DAY },
    'Lifetime of an unused refresh token. A device that is offline for longer must sign in again.',
  ),
  refreshTotalTtlMs: integer(
    180 * DAY,
    'ms',
    { min: MINUTE, max: 3650 * DAY },
    'Maximum session lifetime, regardless of refreshes.',
  ),
  refreshGraceMs: integer(
    10_000,
    'ms',
    { min: 0, max: 60_000 },
    'Deprecated and ignored; accepted so that older configurations still start. The previous refresh token returns the same successor until the successor is used, with no time limit. Using an older token revokes the session.',
  ),
  passwordMemoryKib: integer(
    19_456,
    'KiB',
    { min: 16, max: 1_048_576 },
    'Memory per password hash (argon2id, two passes). Lower values make stolen hashes easier to crack, so reduce it only for tests and benchmarks. Existing passwords keep working.',
  ),
  passwordQueueMax: integer(
    64,
    'requests',
    { min: 1, max: 10_000 },
    'Maximum queued password checks. Above this limit, sign-ins fail with OVERLOADED. Each check takes about 15 ms of CPU time.',
  ),
  loginFailuresMax: live(
    integer(
      10,
      'attempts',
      { min: 1, max: 1_000 },
      'Maximum failed sign-ins per username and address (IPv6: /64 network) within PARLEY_LOGIN_WINDOW_MS. Further attempts fail with RATE_LIMITED. Across all addresses, an account allows ten times as many within four such windows.',
    ),
  ),
  loginWindowMs: live(
    integer(
      15 * MINUTE,
      'ms',
      { min: 1_000, max: DAY },
      'Window in which failed sign-ins are counted.',
    ),
  ),
  auditMs: live(
    integer(365 * DAY, 'ms', { min: DAY, max: 3650 * DAY }, 'Audit log retention period.'),
  ),
  ...EVENT_SETTINGS,
  ...PUSH_SETTINGS,
  ...BOT_SETTINGS,
  ...CONNECTION_SETTINGS,
};
