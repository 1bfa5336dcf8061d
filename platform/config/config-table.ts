/**
 * The table of all settings, with their units, bounds, defaults and descriptions. Flags, environment variables, the
 * `Config` type, docs/reference/configuration.md and startup validation are all derived from it. There are no special
 * values for "unlimited" or "absent". Every setting has a value once loaded.
 */
import { isAddressRange } from '../../core/client-addresses.ts';
import { FEATURES } from '../../api/methods/features.ts';
import {
  isBucketUrl,
  isContactUrl,
  isHost,
  isHostAndPort,
  isMailbox,
  isOrigin,
  isPostgresUrl,
  isRedisUrlList,
  isSmtpUrl,
  isWebSocketUrl,
  isWebUrl,
  optional,
  toContactUrl,
  toNodeAddress,
  toOrigin,
  toPublicUrl,
  toServerUrl,
  toUrl,
  toUrlList,
  toWebSocketUrl,
} from './address-forms.ts';
import { JWKS_URL_PATTERN, JWT_SECRET_PATTERN } from './jwt/jwt-settings.ts';
import { SEND_HOOK_FAILURE_MODES, SEND_HOOK_TIMEOUT_MS } from './send-hook-defaults.ts';
import {
  PORT,
  address,
  choice,
  integer,
  list,
  secret,
  reloadable,
  pageUrl,
  path,
  siteUrl,
  text,
  type TextEntry,
  type ConfigEntry,
  type ValueOf,
} from './config-entry.ts';
import { DAY, GIB, KIB, MIB, MINUTE } from '../../core/units.ts';
import { parseCassandraUrl } from '../../storage-engine/archive/cassandra-url.ts';
import { isLogUrl } from '../data-directory/open-log-engine.ts';
import { SNAPSHOT_LIMITS } from '../../broker/runtime/snapshots/contract.ts';
import { decodeId, encodeId } from '../../core/ids.ts';
import { isKafkaUrl } from '../outbound/kafka-url.ts';
import { isSearchUrl } from '../outbound/search-url.ts';
import { CHANNEL_MEMBERS_DEFAULT } from '../../core/rules/channel-rules.ts';
import {
  parseDomainRule,
  parseHostRule,
  parseProxyUrl,
  stripBrackets,
} from '../outbound/proxy-settings.ts';
import { isTurnUrl } from '../outbound/turn-url.ts';

/** The roles that a node can have: storing conversations, serving users, sending notifications, and relaying clients. */
export type Role = 'broker' | 'gateway' | 'worker' | 'edge';

type Table = typeof CONFIG_TABLE;

/** All settings, fully populated and frozen. The names are the flag names in camel case. */
export type Config = { readonly [N in keyof Table]: ValueOf<Table[N]> };

type NamesOf<Entry> = { [N in keyof Table]: Table[N] extends Entry ? N : never }[keyof Table];
export type LiveName = NamesOf<{ reloadable: true }>;
export type SecretName = NamesOf<{ type: 'secret' }>;

/** Matches a node number followed by the address that other nodes use to reach that node. */
export const CLUSTER_NODE: RegExp = /^(\d{1,5})=([A-Za-z0-9.:_-]+:\d{1,5})$/;
export const NODE_LABEL: RegExp = /^[A-Za-z0-9._-]{0,64}$/;
/** Long enough for any DNS name, such as that of a Kubernetes node. */
export const HOST_LABEL: RegExp = /^[A-Za-z0-9._-]{0,253}$/;

function nodeLabel(doc: string): TextEntry {
  const hint = 'up to 64 letters, digits, dots, hyphens and underscores';
  return { ...text('', NODE_LABEL, 'name', `${doc} Use ${hint}.`), hint };
}

function listenAddress(doc: string): TextEntry {
  const hint = 'an IP address or host name without a port, such as 127.0.0.1, 0.0.0.0 or ::';
  const normalize = (host: string): string => stripBrackets(host.trim());
  return address({ unit: 'address', pattern: { test: isHost }, normalize, hint, doc }, '127.0.0.1');
}

const NODE_LIST = {
  unit: 'number=host:port',
  pattern: { test: (node: string) => isHostAndPort(CLUSTER_NODE.exec(node)?.[2] ?? '') },
  normalize: toNodeAddress,
  expected: 'a node address; use the form 1=10.0.0.1:8082',
};
const ENCODE_PASSWORD = '; in a password, encode / ? # @ % , as %2F %3F %23 %40 %25 %2C';
const MEDIA_BUCKET =
  /^https?:\/\/[^\s:/@]+:[^\s@]+@[^\s/@]+\/[^\s/?]+\/?(\?(region=[\w-]+(&session=[^\s&#@]+)?|session=[^\s&#@]+(&region=[\w-]+)?))?$|^https?:\/\/[^\s/@]+\/[^\s/?@]+\/?\?(region=[\w-]+&credentials=aws|credentials=aws(&region=[\w-]+)?)$/;
const ONE_LINE = /^[^\p{Cc}]{0,200}$/u;
const DOMAIN = /^([\p{L}\p{M}\p{N}_-]+\.)*[\p{L}\p{M}\p{N}_-]+$/u;
const APPLE_ID = /^[A-Z0-9]{0,20}$/;

/**
 * The sections are only used to organize docs/reference/configuration.md, which lists the settings in the order they
 * appear here.
 */
export const CONFIG_TABLE = {
  host: listenAddress(
    'Listen address for the HTTP and WebSocket ports. The default accepts local connections only. Use 0.0.0.0 to accept connections from the network, and enable TLS with `PARLEY_TLS_CERT_FILE` or a reverse proxy.',
  ),
  httpPort: integer(
    8080,
    'port',
    PORT,
    'Port for the web client, REST and `/v1/ws`. If this is 0, the server picks a free port and prints it in the ready line.',
  ),
  wsPort: integer(
    0,
    'port',
    PORT,
    'A second port that serves only WebSockets, with uWebSockets.js if that library loads and with `ws` otherwise. If this is 0, only uWebSockets.js opens a second port: with TLS and no proxy, or without TLS if you installed the library yourself. That port is PARLEY_HTTP_PORT plus 20000, or any free port if it is taken. `GET /v1/meta` advertises the second port if you set it, or if your own copy of the library serves it without TLS. PARLEY_PUBLIC_URL and PARLEY_WEB_SOCKET_URL take precedence there.',
  ),
  httpIdleTimeoutMs: integer(
    65_000,
    'ms',
    { min: 1_000, max: 3_600_000 },
    'Keep-alive timeout for idle HTTP connections. It must exceed the idle timeout of your load balancer (AWS 60 s, Google 600 s). Otherwise some requests are sent on a connection that has just closed and fail with a 502.',
  ),
  tlsCertFile: path(
    '',
    'PEM file with the certificate chain for the HTTP port. Together with `PARLEY_TLS_KEY_FILE`, it enables TLS 1.2 and 1.3, including for WebSockets. Renewed certificates are reloaded within seconds, without a restart. If empty, TLS is disabled.',
  ),
  tlsKeyFile: path('', 'PEM file with the unencrypted private key for the certificate.'),
  grpcPort: integer(
    8081,
    'port',
    PORT,
    'Port on which internal services reach `broker.v1` and the server-side API. If this is 0, the server picks a free port and prints it in the ready line.',
  ),
  grpcHost: listenAddress(
    'Listen address for the gRPC port. Expose the port to untrusted networks only with `PARLEY_GRPC_TLS_CERT_FILE`.',
  ),
  grpcTlsCertFile: path(
    '',
    'PEM file with the certificate chain for the gRPC port. Renewed certificates are reloaded within seconds. If empty, the port is unencrypted.',
  ),
  grpcTlsKeyFile: path('', 'PEM file with the unencrypted private key for the gRPC certificate.'),
  grpcTlsClientCaFile: path(
    '',
    'PEM file with CA certificates. If set, clients of the gRPC port need a certificate from one of these CAs (mutual TLS) in addition to their token.',
  ),
  publicUrl: {
    ...siteUrl(
      'Public URL of a server behind a proxy or load balancer, such as https://chat.example.org. If empty, the listen address and port are used.',
    ),
    normalize: toPublicUrl,
  },
  webSocketUrl: address({
    unit: 'URL',
    pattern: optional(isWebSocketUrl),
    normalize: toWebSocketUrl,
    hint: 'the form wss://chat.example.org/v1/ws',
    doc: 'WebSocket URL that `GET /v1/meta` advertises when PARLEY_WS_PORT is behind a proxy. If empty, the URL is `/v1/ws` under PARLEY_PUBLIC_URL. If both are empty, the port itself is advertised.',
  }),
  allowedOrigins: list({
    unit: 'origins',
    pattern: { test: isOrigin },
    normalize: toOrigin,
    expected: 'an origin; use the form https://example.org, without a path or a wildcard',
    doc: 'Comma-separated web origins that browsers may connect from, in addition to the server’s own. Other origins are rejected with ORIGIN_DENIED. Single sign-on can redirect users to these origins, so list only sites that you trust.',
  }),
  trustedProxies: list({
    unit: 'addresses or CIDR ranges',
    pattern: { test: isAddressRange },
    expected: 'an IP address or CIDR range; use the form 10.0.0.1 or 10.0.0.0/8',
    doc: 'Addresses of trusted reverse proxies, such as 10.0.0.0/8,fd00::1. Rate limits for unauthenticated clients (PARLEY_REQUEST_RATE, PARLEY_LOGIN_FAILURES_MAX) apply per address. For a peer in this list, the client address is the right-most `X-Forwarded-For` address that is not in the list. For other peers, the header is ignored. The proxy must append to or replace that header. If a proxy is not listed, all clients behind it share one limit.',
  }),
  outboundProxyUrl: secret({
    unit: 'http:// or https:// URL',
    pattern: { test: (text) => text === '' || parseProxyUrl(text) !== undefined },
    expected:
      'an http:// or https:// URL without a path, such as http://user:password@proxy.example:3128, with the password percent-encoded',
    doc: 'URL of a [proxy for outbound HTTP requests](../operate/outbound-proxy.md), such as http://parley:secret@proxy.example:3128. If empty, Parley connects directly.',
  }),
  outboundProxyBypass: list({
    default: ['localhost', '127.0.0.0/8', '::1'],
    unit: 'hosts',
    pattern: { test: (text) => parseHostRule(text) !== undefined },
    expected: 'a domain, IP address or range, such as corp.example, search:9200 or 10.0.0.0/8',
    doc: 'Hosts that Parley connects to without the outbound proxy. A domain includes its subdomains. An address or range matches only URLs that contain an address. Your list replaces the default.',
  }),
  outboundProxyPublicHosts: list({
    unit: 'domains',
    pattern: { test: (text) => parseDomainRule(text) !== undefined },
    expected: 'a domain, such as push.services.mozilla.com',
    doc: 'Domains, with their subdomains, that the outbound proxy resolves without Parley’s [check for private addresses](../operate/outbound-proxy.md#private-addresses). List only domains whose DNS records you trust.',
  }),
  cleartextHosts: list({
    unit: 'hosts',
    pattern: { test: (text) => parseHostRule(text) !== undefined },
    expected: 'a domain, IP address or range, such as corp.example, redis:6379 or 10.0.0.0/8',
    doc: 'PostgreSQL, Redis, Kafka, Cassandra and SMTP hosts on a network that you trust. Their URLs may [connect without verified TLS](../concepts/security.md#connections-to-stores). A domain includes its subdomains. An address or range matches only URLs that contain an address.',
  }),
  roles: list<Role>({
    default: ['broker', 'gateway'],
    unit: 'roles',
    pattern: /^(broker|gateway|worker|edge)$/,
    expected: 'a role; use broker, gateway, worker or edge',
    doc: 'Roles of this node. `broker` stores conversations. `gateway` serves clients and services. `worker` runs background work, such as push notifications, search indexing and webhooks, and can be combined with other roles. If no node has this role, the gateways do that work. On a `broker`-only node, the HTTP port serves only health checks and `/metrics`. A `gateway`-only node stores only what it needs to reach the other nodes, and must be listed in PARLEY_CLUSTER_GATEWAYS. An [`edge`](../operate/edge.md) only relays clients to other nodes.',
  }),
  preset: choice(
    ['none', 'large-cluster'],
    'With `large-cluster`, several settings default to their [values for large clusters](../operate/large-clusters.md#the-preset). Your own values take precedence. The preset does not change `PARLEY_REFRESH_ROTATION_MS`.',
  ),
  nodeId: integer(
    1,
    'number',
    { min: 1, max: 65_535 },
    'ID of this node in `PARLEY_CLUSTER_NODES` or `PARLEY_CLUSTER_GATEWAYS`. The ID is tied to the data directory.',
  ),
  nodeAddress: address({
    unit: 'host:port',
    pattern: optional(isHostAndPort),
    normalize: toNodeAddress,
    hint: 'the form 10.0.0.1:8082',
    doc: 'Address at which the other nodes reach this node, for orchestrators such as Kubernetes. If set, `PARLEY_CLUSTER_NODES` only names the nodes to contact first. A node that is not among them and has the key file adds itself to the cluster.',
  }),
  clusterNodes: list({
    ...NODE_LIST,
    doc: 'IDs and peer addresses of the initial nodes that store conversations: `1=10.0.0.1:8082,2=10.0.0.2:8082,3=10.0.0.3:8082`. Use the same list on all of them. Once the cluster is running, it keeps track of its members, so you do not need to update the list after `parley node add` or `parley node remove`. If you do edit it, the edit takes effect once all listed nodes have restarted with the same list. `parley recover` resets the members to this list. If empty, the node runs standalone.',
  }),
  clusterGateways: list({
    ...NODE_LIST,
    doc: 'Additional nodes that serve clients but store no conversations: `4=10.0.0.4:8082,5=10.0.0.5:8082`. Each needs its own node ID and PARLEY_ROLES=gateway. List `worker` nodes here too. Like `PARLEY_CLUSTER_NODES`, the list does not need to include nodes that are added later.',
  }),
  clusterReplicas: integer(
    3,
    'nodes',
    { min: 3, max: 7 },
    'Number of replicas of each conversation, limited by the number of nodes. The cluster tolerates the loss of a minority: 1 of 3, or 2 of 5. In a larger cluster, each node stores a subset of the conversations. The value must be the same on every node.',
  ),
  electionTimeoutMs: integer(
    250,
    'ms',
    { min: 250, max: 2_000 },
    'Time without a heartbeat after which another node takes over a shard. Leaders send five heartbeats in this time. A node whose CPU or disk is overloaded waits at least a second. A higher value suits busy or distant machines: idle nodes use less CPU and pauses cause fewer elections, but failover takes longer. Use the same value on every node.',
  ),
  scopedRoutesNodesMin: integer(
    17,
    'nodes',
    { min: 2, max: 65_536 },
    'Minimum number of brokers at which a connected user is registered only with the brokers that lead their conversations. This saves memory and traffic, but the first message of a new conversation arrives a few round trips later. Nodes without a common shard then also ping each other only every 15 to 60 seconds.',
  ),
  deferredRecordsNodesMin: integer(
    17,
    'nodes',
    { min: 1, max: 65_536 },
    'Minimum number of brokers at which read markers, delivery markers and receipts wait to share a write with other traffic between a gateway and a broker. This reduces writes, but receipts and push notifications arrive up to 400 ms later. Messages never wait. Use 1 to always defer, even on a single server, and 65536 to never defer.',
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
  linksNatsUrl: list({
    unit: 'tls:// URLs',
    pattern: { test: (url) => /^tls:\/\/[\w.-]+:[1-9]\d*$/.test(url) && URL.canParse(url) },
    normalize: toServerUrl,
    expected: 'a URL such as tls://nats1.example:4222, without a user or password',
    doc: 'NATS servers that carry the traffic between gateways and brokers in a [very large cluster](../operate/large-clusters.md#links-over-nats), such as `tls://nats1.example:4222`. `parley ca nats` writes their configuration. If empty, or while NATS is unavailable, nodes send directly.',
  }),
  gatewayUrl: siteUrl(
    'URL of this specific node in a cluster with several gateways, such as https://gw4.example.org. Every node lists it in `GET /v1/gateways` so that clients can fail over. If empty, `PARLEY_PUBLIC_URL` is used. If both are empty, other nodes do not list this node.',
  ),
  clusterRebalance: choice(
    ['on', 'off'],
    'Whether this node asks some of its clients to reconnect after another node has returned, so that [connections spread out again](../operate/rebalancing.md). It has no effect on a single server.',
  ),
  clusterRebalanceIntervalMs: integer(
    10_000,
    'ms',
    { min: 1000, max: 600_000 },
    'Time between rounds of connection rebalancing. A node waits six rounds after another node has returned, and then moves up to 2% of its clients per round. Raise it if your load balancer takes over a minute to use a node again.',
  ),
  region: nodeLabel(
    'Region label for this node, such as `eu-west`. Replicas are [spread across regions](../operate/regions.md). `GET /v1/gateways?region=eu-west` lists the gateways in that region first.',
  ),
  zone: nodeLabel(
    'Label for this node’s availability zone or rack, such as `eu-west-1a`. Replicas in the same region are spread across zones.',
  ),
  nodeHost: {
    ...text(
      '',
      HOST_LABEL,
      'name',
      'Label for this node’s machine, such as its hostname. Set it if you run [several nodes per machine](../operate/cores.md#several-nodes-per-machine), so that replicas are spread across machines. If empty, the node counts as a machine of its own. It does not affect networking.',
    ),
    hint: 'up to 253 letters, digits, dots, hyphens and underscores',
  },
  leaderRegion: nodeLabel(
    'Region whose brokers lead the shards while they are healthy. If empty, all brokers share leadership. Use the same value on every node.',
  ),
  roundTripMs: integer(
    0,
    'ms',
    { min: 0, max: 200 },
    'Longest network round trip between two regions, or 0 for a single region. The election timeout becomes at least ten round trips, reconnecting clients catch up in parallel, and clients move to the nearest gateway. Use the same value on every node.',
  ),
  nodeDialAddresses: list({
    ...NODE_LIST,
    doc: 'Addresses at which this node reaches other nodes, if they differ from the addresses that those nodes advertise. Use it for a TCP proxy or NAT between regions. Your own node certificates must name these hosts, or `parley-node`.',
  }),
  edgeUpstreams: list({
    unit: 'URLs',
    pattern: { test: (url) => /^grpcs?:\/\/[\w.:[\]-]+:\d+$/.test(url) && URL.canParse(url) },
    normalize: toServerUrl,
    expected: 'a gRPC address; use grpcs://host:8081, or grpc://host:8081 without TLS',
    doc: 'The gRPC ports of the gateway nodes that an edge connects to. Use `grpcs://host:8081`, or `grpc://host:8081` without TLS.',
  }),
  edgeToken: secret({
    unit: 'token',
    pattern: /^(pst_[\w-]+)?$/,
    expected: 'a service token; create one with "parley token create --name edge --scope edge"',
    doc: 'Service token with the `edge` scope.',
  }),
  edgeTlsCaFile: path(
    '',
    'PEM file with the CAs that sign the certificates of upstream nodes. If empty, public CAs are trusted.',
  ),
  edgeTlsCertFile: path('', 'PEM file with the client certificate that an edge presents to nodes.'),
  edgeTlsKeyFile: path('', 'PEM file with the unencrypted private key for the certificate.'),
  dataDir: path(
    'data',
    'Directory for all server data. It is created on the first start. Only one server can use it at a time. The key file and the settings file are stored next to it, so use a subdirectory of a mounted disk, such as /mnt/parley/data. To move a server, stop it and move all three. A server whose directory [has vanished](../operate/running.md#missing-data-directory) refuses to start.',
  ),
  keyFile: path(
    '',
    'File with the key that encrypts the data keys. If empty, the server appends `.key` to the data directory’s path. The file is created with mode 0600 whenever a new data directory is initialized. Keep a copy elsewhere: the data cannot be read without it, and backups of the data directory do not include it.',
  ),
  requireVolumes: choice(
    ['off', 'on'],
    'Whether to refuse to start in a container if the data directory, the key file, uploaded files or scheduled backups would be stored outside a mounted volume. The [Compose file](../install/options.md#docker) turns it on.',
  ),
  postgresUrl: secret({
    unit: 'postgresql:// URL',
    pattern: optional(isPostgresUrl),
    normalize: toUrl,
    expected: `a postgresql:// URL such as postgresql://user:password@host:5432/database?sslmode=verify-full${ENCODE_PASSWORD}`,
    doc: 'URL of the PostgreSQL-compatible database for accounts, such as postgresql://parley:secret@db.example/parley?sslmode=verify-full&sslrootcert=/etc/parley/db-ca.pem. Without `sslrootcert`, public CAs are trusted. Another host [needs an `sslmode`](../concepts/security.md#connections-to-stores) that verifies it, or `disable` or `no-verify`. The other modes are the same as in psql, except that `prefer` never falls back to cleartext. A pooler in transaction mode must support prepared statements (PgBouncer 1.21 and later: `max_prepared_statements`). To follow a failover, list every server that may become the primary, with IPv6 addresses in brackets: postgresql://parley:secret@db1:5432,db2:5432/parley?sslmode=verify-full. Parley uses the host that accepts writes, and verifies each certificate against its own host name. `target_session_attrs` is optional and may be `read-write`, `primary` or `any`, all with the same effect. When the primary stops responding, Parley tries the other hosts after about 3 seconds. Requests in flight can fail during a failover. `parley doctor` checks every host. If empty, Parley runs an embedded PostgreSQL in the data directory.',
  }),
  postgresPoolMax: integer(
    4,
    'connections',
    { min: 1, max: 8 },
    'Maximum PostgreSQL connections per node for accounts. Files, search, push and events use separate pools, so allow [40 per node](../concepts/database-outages.md#connections) in `max_connections` with the default value.',
  ),
  postgresStandbyUrl: secret({
    unit: 'postgresql:// URL',
    pattern: optional(isPostgresUrl),
    normalize: toUrl,
    expected: `a postgresql:// URL such as postgresql://user:password@host:5432/database?sslmode=verify-full${ENCODE_PASSWORD}`,
    doc: 'URL of [hot standbys](../operate/large-clusters.md#postgresql-standbys) of the database at `PARLEY_POSTGRES_URL`, in the same format: postgresql://parley:secret@db2,db3/parley?sslmode=verify-full. They share the reads that follow a connect, push lookups and account polls. The user needs the role `pg_read_all_stats`. If empty, the primary serves all reads.',
  }),
  lastSeenStepMs: integer(
    0,
    'ms',
    { min: 0, max: 60 * MINUTE },
    'Minimum time between two writes of a user’s [last-seen time](../operate/large-clusters.md#fewer-account-writes), which can then be this much too early. For a device, it is 24 times as long. With 0, every disconnect is stored.',
  ),
  projections: choice(
    ['off', 'on'],
    'Whether to copy conversations, members and messages to tables in the `parley_tables` schema of the accounts database. Messages are encrypted in the data directory but not in these tables, so anyone with database access can read them.',
  ),
  backupTo: secret({
    unit: 'absolute path, URL or off',
    pattern: optional((place) => place === 'off' || place.startsWith('/') || isBucketUrl(place)),
    normalize: toUrl,
    expected: `an absolute path, off, or a URL such as https://KEY:SECRET@host/bucket/folder or s3://bucket/folder${ENCODE_PASSWORD}`,
    doc: 'Destination for scheduled backups (see [Backup and restore](../operate/backup-and-restore.md)): a directory on another disk, or a bucket such as `https://KEY:SECRET@s3.example.org/bucket/folder?region=eu-central-1`. Each installation needs its own folder. In a cluster, any node with this setting backs up the whole cluster. Set it to `off` if you back up in another way or need no backups. If it is empty on every node, there are no scheduled backups and `parley doctor` fails.',
  }),
  backupMs: integer(
    60 * MINUTE,
    'ms',
    { min: 1_000, max: 30 * DAY },
    'Interval between scheduled backups. Backups are incremental.',
  ),
  backupFiles: choice(
    ['on', 'off'],
    'Whether backups include uploaded files. Use `off` only if the file store has its own backups, such as a large bucket with versioning and replication.',
  ),
  upgrade: choice(
    ['finish', 'hold'],
    'How a new version treats the data of the previous release. `hold` allows rollback: nothing is written in a newer format, and features that need one are rejected. Once the server has started with `finish`, older versions cannot open the data (see [Upgrades](../operate/upgrades.md)).',
  ),
  logLevel: choice(
    ['info', 'trace', 'debug', 'warn', 'error', 'fatal', 'silent'],
    'Minimum log level. Logs never contain message content, tokens or passwords.',
  ),
  metricsToken: secret({
    unit: 'token of 16 characters or more',
    pattern: /^$|^[!-~]{16,}$/,
    expected: 'at least 16 ASCII characters without spaces; create one with "openssl rand -hex 24"',
    doc: 'Bearer token that [protects `/metrics`](../operate/monitoring.md#protect-the-metrics). If empty, the metrics are served only to private addresses, and never through a reverse proxy.',
  }),
  drainDeadlineMs: integer(
    8_000,
    'ms',
    { min: 500, max: 600_000 },
    'Time allowed after SIGTERM for clients to move to other nodes and for data to be flushed. The process then exits regardless, without losing acknowledged data.',
  ),
  shards: integer(
    16,
    'shards',
    { min: 1, max: 4096 },
    'Number of shards for a new data directory. It must be a power of two. To add shards later, run `parley shard split` and leave this setting unchanged. A value other than the original or current count is ignored with a warning.',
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
    'Maximum amount of flushed write-ahead log to keep so that nodes can catch up and a damaged state store can be rebuilt. Flushed entries also expire after 24 hours. A node that falls further behind needs a full state transfer, which takes longer.',
  ),
  walReserveBytes: integer(
    256 * MIB,
    'bytes',
    { min: MIB, max: 16 * GIB },
    'Size of a reserve file that is released when the disk is full, so that the server can still start, shut down and trim the log.',
  ),
  diskFreePercentMin: integer(
    5,
    '%',
    { min: 1, max: 50 },
    'Percentage of free disk space below which new messages, edits, groups and members are rejected. Reads, deletions, receipts and sign-ins continue to work.',
  ),
  flushIntervalMs: integer(
    15_000,
    'ms',
    { min: 10, max: 60_000 },
    'Interval at which applied rows are flushed to the state store, one shard at a time. Acknowledged messages are already in the write-ahead log, regardless of this setting.',
  ),
  memoryBytes: integer(
    512 * MIB,
    'bytes',
    { min: 256 * MIB, max: 1024 * GIB },
    'Memory budget from which the node sizes its caches, buffers and heaps. It is not a hard limit. With less than 1 GiB of memory, the default is half of the memory, and at least 256 MiB. Unless you set it, a node under heavy load uses a [peak budget](../operate/running.md#memory) of up to 2 GiB.',
  ),
  backgroundMarking: choice(
    ['auto', 'off'],
    'With `auto`, a helper thread does most of the [garbage collection of large heaps](../operate/running.md#garbage-collection), so that it does not delay messages. This relies on undocumented behavior of V8, and applies only to the versions that Parley has tested.',
  ),
  flushBytesMax: integer(
    0,
    'bytes',
    { min: 0, max: GIB },
    'Size of unflushed rows in memory that triggers an early flush. Sends are rejected at twice this size. With 0, the node flushes at 1/32 of `PARLEY_MEMORY_BYTES` (at most 256 MiB) and rejects sends at 1/4 (at most 512 MiB).',
  ),
  stateCacheBytes: integer(
    0,
    'bytes',
    { min: 0, max: 1024 * GIB },
    'Size of the RocksDB block cache per store. 0 selects 1/64 of `PARLEY_MEMORY_BYTES`.',
  ),
  residentBytesMax: integer(
    0,
    'bytes',
    { min: 0, max: 1024 * GIB },
    'Maximum memory per store for cached conversation headers, about 1 KiB each. It is allocated on demand. 0 selects 1/4 of `PARLEY_MEMORY_BYTES`.',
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
  logUrl: secret({
    unit: 'postgres:// or kafka:// URL',
    pattern: optional(isLogUrl),
    normalize: toUrl,
    expected: `a URL such as postgres://user:password@host,other/database?sslmode=verify-full or kafkas://user:password@host,other/prefix${ENCODE_PASSWORD}`,
    doc: 'URL of the [log engine](../operate/log-engines.md) for a new cluster. It must be the same on every node. To migrate existing logs, use `parley log move`, which saves the address. This setting overrides the saved address. If empty, nodes use the saved address or store the logs locally.',
  }),
  snapshotBytesMin: integer(
    SNAPSHOT_LIMITS.bytesMin,
    'bytes',
    { min: KIB, max: 1024 * GIB },
    'Log growth that triggers a new shard [snapshot](../operate/log-engines.md#snapshots) when a log engine is used. The growth must also be at least half the size of the previous snapshot. A snapshot is taken after 12 hours regardless.',
  ),
  snapshotKeptMs: integer(
    SNAPSHOT_LIMITS.keptMs,
    'ms',
    { min: 0, max: 360 * MINUTE },
    'How long superseded records and snapshots are retained for nodes that are still reading them.',
  ),
  historyUrl: secret({
    unit: 'cassandra:// or cassandras:// URL',
    pattern: optional((url) => parseCassandraUrl(url) !== undefined),
    normalize: toUrlList,
    expected: `a URL such as cassandras://user:password@host,other/keyspace?replication=3${ENCODE_PASSWORD}`,
    doc: 'URL of the [Cassandra keyspace](../operate/cassandra.md) for old messages. All brokers must use the same keyspace. If empty, all history stays on the brokers.',
  }),
  historyMode: choice(
    ['archive', 'recall'],
    '`archive` moves old messages to Cassandra, and `recall` moves them back to the embedded store.',
  ),
  historyArchiveAfterMs: integer(
    90 * DAY,
    'ms',
    { min: 1000, max: 3650 * DAY },
    'Age at which messages move to Cassandra, if it is configured.',
  ),
  groupMembersMax: reloadable(
    integer(
      500,
      'members',
      { min: 2, max: 10_000 },
      'Maximum members per private channel. Adding more fails with GROUP_FULL. In a cluster, the value most recently changed on any node applies.',
    ),
  ),
  channelMembersMax: reloadable(
    integer(
      CHANNEL_MEMBERS_DEFAULT,
      'members',
      { min: 2, max: 10_000 },
      'Maximum members per public channel. Joining a full channel fails with GROUP_FULL. In a cluster, the value most recently changed on any node applies.',
    ),
  ),
  groupHeadsMembersMin: integer(
    100,
    'members',
    { min: 2, max: 10_000 },
    'In groups of at least this size, members who are not viewing the group receive only a notice of the latest message instead of every message. Bots receive every message.',
  ),
  editWindowMs: reloadable(
    integer(
      2 * DAY,
      'ms',
      { min: 0, max: 3650 * DAY },
      'How long a message can be edited after it is sent. Later edits fail with EDIT_WINDOW_PASSED. In a cluster, the value most recently changed on any node applies.',
    ),
  ),
  featuresOff: reloadable(
    list({
      unit: 'features',
      pattern: new RegExp(`^(${FEATURES.join('|')})$`),
      expected: `a feature; use one of ${FEATURES.join(', ')}`,
      doc: `Features to disable, such as \`edit,reactions\`: ${FEATURES.map((name) => `\`${name}\``).join(', ')}. Requests for a disabled feature fail with FEATURE_DISABLED, and \`GET /v1/meta\` omits it so that clients hide it. \`profiles\`: users cannot change their name, photo or status text. \`receipts\`: read receipts are not shown. \`guests\`: joining by link requires an account. \`cards\`: links get no previews. \`hide\`: users cannot delete a message only for themselves. \`keeping\`: users cannot set a conversation’s retention period. \`expiry\`: users cannot send disappearing messages. \`erasure\`: users cannot delete their own account. \`eraseMessages\`: users cannot delete their messages along with their account.`,
    }),
  ),
  turnUrls: list({
    unit: 'TURN URLs',
    pattern: { test: isTurnUrl },
    expected: 'a TURN URL such as turn:turn.example.com:3478?transport=tcp',
    doc: 'TURN servers that relay [calls](../operate/calls.md) between networks, such as `turn:turn.example.com`. If empty, calls work only between devices that can reach each other directly.',
  }),
  turnSecret: secret({
    unit: 'secret of 16 characters or more',
    pattern: /^$|^.{16,}$/,
    expected: 'a single line of at least 16 characters',
    doc: 'The `static-auth-secret` of coturn. Required if `PARLEY_TURN_URLS` is set.',
  }),
  turnRelayOnly: choice(
    ['off', 'on'],
    'Whether all call media goes through the TURN server, which hides participants’ IP addresses from each other.',
  ),
  presence: choice(
    ['on', 'off'],
    'Whether users see the presence (online, away or busy) of people they chat with. With `off`, `GET /v1/meta` omits the `presence` feature.',
  ),
  encryption: choice(
    ['auto', 'optional', 'on', 'off'],
    'End-to-end encryption (beta). `optional`: users can turn it on in a conversation. `on`: new direct conversations are also encrypted automatically. `auto`: `on` with `PARLEY_ENCRYPT_BY_DEFAULT=on`, and otherwise `optional` in a new data directory, and `off` in one that was created before `optional` existed. `GET /v1/meta` lists the feature `optionalEncryption` for `optional`, and also `encryption` for `on`.',
  ),
  encryptByDefault: reloadable(
    choice(
      ['off', 'on'],
      'Whether new DMs are end-to-end encrypted, and clients preselect encryption for new private channels. Existing chats do not change. `PARLEY_ENCRYPTION=optional` or `off` overrides this setting. With `on`, `GET /v1/meta` lists the features `encryption` and `encryptByDefault`.',
    ),
  ),
  forwardSecrecy: reloadable(
    choice(
      ['off', 'on'],
      'Whether devices delete the keys of expired messages in end-to-end encrypted chats. With `on`, some messages can become unreadable after a restore from backup, and `GET /v1/meta` lists the feature `forwardSecrecy`.',
    ),
  ),
  vaultBytesMax: reloadable(
    integer(
      64 * MIB,
      'bytes',
      { min: MIB, max: 64 * GIB },
      'Maximum amount of encrypted data that an account’s devices can store in PostgreSQL to share end-to-end encrypted history with each other. The keys of devices that are no longer signed in can use the same amount again.',
    ),
  ),
  historyMs: reloadable(
    integer(
      0,
      'ms',
      { min: 0, max: 36500 * DAY },
      'Message retention period. Older messages are deleted for everyone within a day. Set this to 0 to keep all messages. If you set it at startup, use the same value on every node.',
    ),
  ),
  erasedMs: integer(
    28 * DAY,
    'ms',
    { min: 1_000, max: 30 * DAY },
    'Time after account deletion until the last traces are removed and the username can be reused. Account data is erased immediately, but may remain in unused file space until then.',
  ),
  undeliveredMs: reloadable(
    integer(
      0,
      'ms',
      { min: 0, max: 36500 * DAY },
      'Retention period for messages that no recipient has received (2592000000 is 30 days). Older messages are deleted within a day, except imported messages and those in keyed groups or named applications. Set this to 0 to keep them. If you set it at startup, use the same value on every node.',
    ),
  ),
  mediaDir: path(
    '',
    'Directory for uploaded files, which are encrypted at rest. If empty, `media` in the data directory is used. A cluster needs a shared directory, such as a network drive, or `PARLEY_MEDIA_S3_URL`; otherwise uploads are disabled.',
  ),
  mediaS3Url: secret({
    unit: 'URL',
    pattern: optional((url) => MEDIA_BUCKET.test(url) && isBucketUrl(url)),
    normalize: toUrl,
    expected: `a URL of the form https://KEY:SECRET@s3.example.org/bucket or https://s3.example.org/bucket?credentials=aws${ENCODE_PASSWORD}`,
    doc: 'URL of an S3-compatible bucket for uploaded files: `https://KEY:SECRET@s3.example.org/bucket?region=eu-central-1`. To use the AWS credential chain, omit the keys and add `&credentials=aws`. Clients access the bucket directly, so it must be reachable from them. Its CORS rules must allow `GET` and `PUT` with the `x-amz-checksum-sha256` header from the web client’s origin. If empty, files are stored in a directory.',
  }),
  mediaCdnUrl: siteUrl(
    'URL of a CDN in front of this server or the bucket, used for downloads. The CDN must forward paths and query strings unchanged and include both in its cache key. If empty, files are downloaded directly.',
  ),
  mediaFileBytesMax: reloadable(
    integer(2 * GIB, 'bytes', { min: 1, max: 80_000_000_000 }, 'Maximum size of an uploaded file.'),
  ),
  mediaUserBytesMax: reloadable(
    integer(
      20 * GIB,
      'bytes',
      { min: 0, max: 1_000_000_000_000_000 },
      'Storage quota per user. Uploads that would exceed it fail with QUOTA_EXCEEDED.',
    ),
  ),
  mediaTotalBytesMax: reloadable(
    integer(
      0,
      'bytes',
      { min: 0, max: 1_000_000_000_000_000 },
      'Total file storage for the server. Uploads that would exceed it fail with QUOTA_EXCEEDED. Set this to 0 for no total.',
    ),
  ),
  mediaTypes: reloadable(
    list({
      default: ['*'],
      unit: 'types',
      pattern: /^(\*|[a-z]+\/\*|[a-z]+\/[a-z0-9.+-]+)$/,
      expected: 'a media type; use the form image/png, image/* or *',
      doc: 'Allowed media types for uploads, as declared by the sender, such as `image/*,application/pdf`. `*` allows all types. If empty, uploads are disabled.',
    }),
  ),
  mediaRetentionMs: reloadable(
    integer(
      0,
      'ms',
      { min: 0, max: 36_500 * DAY },
      'File retention period. Older files are deleted, but their messages are kept. Set this to 0 to keep files for as long as a message references them.',
    ),
  ),
  mediaScanCommand: text(
    '',
    /^[^\n]*$/,
    'command',
    'Shell command that scans each file before it becomes available, such as `clamdscan --no-summary -`. It reads the file from standard input and must exit with 0 to accept it or 1 to reject it. End-to-end encrypted files cannot be scanned. If empty, files are not scanned.',
  ),
  mediaPriority: choice(
    ['low', 'normal'],
    'CPU priority of the processes that create video renditions and audio waveforms. `low` keeps message latency down, but while other programs keep every core busy, a video can be delivered without renditions. Images always have normal priority.',
  ),
  cardsPrivate: choice(
    ['off', 'on'],
    'Whether to generate link previews for loopback and private network addresses. With `on`, any user can see the titles and images of internal pages that this server can reach. `PARLEY_FEATURES_OFF=cards` disables all link previews.',
  ),
  signup: reloadable(
    choice(
      ['local', 'open', 'invite', 'closed'],
      'Who can sign up: anyone (`open`), users with an invitation (`invite`), or no one (`closed`). `local` is like `invite`, but requests from the server’s own machine need no invitation, unless they pass through a proxy or `PARLEY_PUBLIC_URL` names another host. If you choose a policy on the setup page, change it later in the admin console or with `parley settings set`, because the saved choice overrides this variable.',
    ),
  ),
  signupCheck: reloadable(
    choice(
      ['none', 'email', 'approval'],
      'What a user who signs up without an invitation needs: nothing, a verified email address, or an admin’s approval.',
    ),
  ),
  spamProtection: reloadable(
    choice(
      ['off', 'on'],
      'Whether to limit each account’s new contacts, added members and new conversations, with lower limits for new accounts. Turn this on if anyone can sign up. Admins, bots, backends and imports are exempt.',
    ),
  ),
  channelCreators: reloadable(
    choice(
      ['everyone', 'established', 'admins'],
      'Who can create channels: every user, users whose accounts are no longer new, or only server admins.',
    ),
  ),
  channelMentions: reloadable(
    choice(
      ['everyone', 'established', 'admins'],
      'Who can notify a whole group or channel with `@channel` or `@here`: every member, members whose accounts are no longer new, or only admins. Server admins and the conversation’s owners and admins always can.',
    ),
  ),
  workspaceType: reloadable(
    choice(
      ['friends', 'team'],
      'The defaults that users get when they first sign in. With `friends`, they have the messenger layout and are notified of all messages. With `team`, they have the workspace layout and are notified of DMs and mentions. Users who have already signed in keep their settings.',
    ),
  ),
  termsUrl: reloadable(
    pageUrl(
      'Address of your terms of service. The web client and the app link to it at sign-up and in their settings.',
    ),
  ),
  privacyUrl: reloadable(
    pageUrl(
      'Address of your privacy policy. The web client and the app link to it at sign-up and in their settings.',
    ),
  ),
  passwords: choice(
    ['on', 'off'],
    'Whether users can sign up and sign in with a username and password. With `off`, only single sign-on (`PARLEY_OIDC_ISSUER`) is available. Existing sessions remain valid.',
  ),
  appJwtIssuer: text(
    '',
    ONE_LINE,
    '',
    'Required `iss` claim of the JWTs that your application signs for its users. If empty, application JWTs are disabled.',
  ),
  appJwtAudience: text(
    '',
    ONE_LINE,
    '',
    'Accepted `aud` claims of application JWTs, separated by commas.',
  ),
  appJwtClaims: text(
    '',
    ONE_LINE,
    '',
    '[Rules](../build/jwt-sign-in.md#required-claims) for the claims of application JWTs, separated by commas, such as `aal=aal2`. Supabase and Auth0 [require a rule](../build/jwt-sign-in.md#default-and-required-rules).',
  ),
  appJwtAnonymous: choice(
    ['refuse', 'allow'],
    'Whether the anonymous tokens of Supabase and Firebase, and the machine tokens of Auth0, can sign in.',
  ),
  appJwtJwksUrl: address({
    unit: 'URL',
    pattern: optional((url) => JWKS_URL_PATTERN.test(url) && isWebUrl(url)),
    normalize: toUrl,
    hint: 'the form https://login.example.org/.well-known/jwks.json',
    doc: 'URL of the JSON Web Key Set (JWKS) that verifies application JWTs.',
  }),
  appJwtKey: secret({
    unit: 'key',
    pattern: /^.{0,16384}$/s,
    expected: 'a PEM or JWK public key',
    joinsLines: true,
    doc: 'PEM or JWK public key that verifies application JWTs, instead of a JWKS.',
  }),
  appJwtSecret: secret({
    unit: 'secret',
    pattern: JWT_SECRET_PATTERN,
    expected:
      'a shared secret of 32 to 1024 characters, not a PEM or JWK key (openssl rand -hex 32)',
    doc: 'HS256 secret of at least 32 characters that verifies application JWTs, instead of a public key.',
  }),
  oidcIssuer: address({
    unit: 'URL',
    pattern: optional((url) => isWebUrl(url) && !/[?#@]/.test(url)),
    normalize: toUrl,
    hint: 'the form https://login.example.org/realms/staff',
    doc: 'Issuer URL of the OpenID Connect provider for [single sign-on](../administer/sso.md) (SSO), such as https://login.example.org/realms/staff. If empty, SSO is disabled.',
  }),
  oidcClientId: text('', ONE_LINE, '', 'OpenID Connect client ID.'),
  oidcClientSecret: secret({
    unit: 'secret',
    pattern: ONE_LINE,
    expected: 'a single line of at most 200 characters',
    doc: 'OpenID Connect client secret. If empty, Parley acts as a public client identified only by its redirect URIs, which the provider must allow.',
  }),
  oidcClientAuth: choice(
    ['auto', 'basic', 'post'],
    'How Parley sends the client secret. `basic`: in the Authorization header (`client_secret_basic`). `post`: in the request body (`client_secret_post`). `auto`: in the header, unless the provider does not support that.',
  ),
  oidcName: text(
    '',
    ONE_LINE,
    'name',
    'Provider name on the sign-in button. `Example Inc.` is shown as “Sign in with Example Inc.”.',
  ),
  oidcLink: choice(
    ['off', 'email', 'username'],
    'How single sign-on identities are linked to existing accounts. `email`: by the email address that the provider has verified. `username`: by the provider’s `preferred_username`; use this only if users cannot choose their own username at the provider. `off`: only the invitation of an [imported user](../administer/invite-imported-users.md#single-sign-on) links an account.',
  ),
  oidcUsernameDomain: text(
    '',
    /^$|^([\w-]+\.)*[\w-]+$/,
    'domain',
    'Domain to use with `PARLEY_OIDC_LINK=username` and a [provider](../administer/sso.md#provider-setup) whose usernames look like email addresses. With `example.org`, `vera@example.org` links to the account `vera`, and usernames without that domain are not linked.',
  ),
  oidcTrustedEmailDomains: list({
    unit: 'domains',
    pattern: DOMAIN,
    expected: 'a domain; use the form example.org',
    doc: 'Addresses in these domains count as verified even if the [provider](../administer/sso.md#provider-setup) does not send `email_verified: true`. Set this only if users cannot choose their own address at the provider: with `PARLEY_OIDC_LINK=email`, they could otherwise take over any account in these domains.',
  }),
  oidcCheckIntervalMs: integer(
    5 * MINUTE,
    'ms',
    { min: 0, max: DAY },
    'Time between two [checks of an SSO user](../administer/sso-access.md) with the identity provider. With 0, Parley requests no offline access, and the session limit applies to every SSO user.',
  ),
  oidcSessionTtlMs: integer(
    0,
    'ms',
    { min: 0, max: 3650 * DAY },
    '[Session limit](../administer/sso-access.md#session-limit) for SSO users whom Parley cannot check with the identity provider. Their sessions end this long after their last SSO sign-in. With 0, the limit is seven days.',
  ),
  oidcGroupsClaim: text(
    'groups',
    ONE_LINE,
    'claim',
    'Claim that lists the user’s groups at the identity provider.',
  ),
  oidcRequiredGroup: text(
    '',
    ONE_LINE,
    'group',
    'Identity provider group that users must belong to in order to sign in. If empty, all users of the provider can sign in.',
  ),
  oidcAdminGroup: text(
    '',
    ONE_LINE,
    'group',
    'Identity provider group whose members are [admins](../administer/audit.md). At each sign-in or check of an SSO user, the `admin` role is granted if they are a member and revoked if they are not. If empty, roles are assigned only with `parley user role`.',
  ),
  oidcChatGroups: reloadable(
    list({
      unit: 'pairs like crew=cnv_…',
      pattern: { test: (pair) => parseChatGroup(pair) !== undefined },
      expected: 'a group mapping; use the form crew=cnv_…',
      doc: 'Maps identity provider groups to the IDs of Parley groups that [sync with them](../administer/sso.md#group-sync): `crew=cnv_…,office=cnv_…`. At each sign-in or check, an SSO user is added to or removed from these groups. `parley group list` shows the IDs.',
    }),
  ),
  secondFactor: choice(
    ['optional', 'required'],
    'Whether password sign-ins require [two-factor authentication](../administer/passwords-and-2fa.md#two-factor-authentication) (2FA) with an authenticator app or passkey. With `required`, users without 2FA must set it up at their next sign-in. For single sign-on, the identity provider handles 2FA.',
  ),
  smtpUrl: secret({
    unit: 'smtp:// or smtps:// URL',
    pattern: optional(isSmtpUrl),
    normalize: toUrl,
    expected: `a URL such as smtp://user:password@host for port 587 or 25, or smtps://user:password@host for port 465${ENCODE_PASSWORD}`,
    doc: 'URL of the SMTP server for [outgoing email](../administer/passwords-and-2fa.md#email-and-password-reset), such as smtp://parley:secret@mail.example.org (port 587) or smtps://… (port 465). Percent-encode special characters in the password, such as `%40` for `@`. Passwords are sent only over TLS. If empty, no email is sent.',
  }),
  mailFrom: address({
    unit: 'address',
    pattern: optional(isMailbox),
    normalize: (sender) => sender.trim(),
    hint: 'the form chat@example.org or Parley <chat@example.org>',
    doc: 'Sender address for outgoing email, such as `Parley <chat@example.org>`.',
  }),
  mailNotifications: reloadable(
    choice(
      ['off', 'on', 'no-text'],
      'Whether users get [email about the DMs and mentions that they miss](../administer/email-notifications.md). With `no-text`, emails contain names and links, but no message text. Requires `PARLEY_SMTP_URL`.',
    ),
  ),
  mailNotificationDelayMs: reloadable(
    integer(
      15 * MINUTE,
      'ms',
      { min: 1_000, max: DAY },
      'How long a message stays unread before it is emailed. This is also the shortest time between two such emails to one user.',
    ),
  ),
  signupDomains: list({
    unit: 'domains',
    pattern: DOMAIN,
    expected: 'a domain; use the form example.org',
    doc: 'Email domains allowed to sign up: `example.org,example.com`. New users must verify their address with an emailed code. With Google as the identity provider, every sign-in also requires a Google Workspace account in one of these domains. If empty, no email address is required.',
  }),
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
    'Access token lifetime. A connection closes when its token expires unless the client presents a new one or the accounts database is unavailable. Reducing the lifetime also affects tokens already issued.',
  ),
  refreshTtlMs: integer(
    30 * DAY,
    'ms',
    { min: MINUTE, max: 365 * DAY },
    'Lifetime of an unused refresh token. A device that is offline for longer must sign in again. Unless you set this or PARLEY_REFRESH_TOTAL_TTL_MS, [password sessions on a new installation](../concepts/sessions.md) last longer.',
  ),
  refreshTotalTtlMs: integer(
    180 * DAY,
    'ms',
    { min: MINUTE, max: 3650 * DAY },
    'Maximum session lifetime, regardless of refreshes. See [Session lifetime](../concepts/sessions.md).',
  ),
  refreshRotationMs: integer(
    0,
    'ms',
    { min: 0, max: DAY },
    'Minimum time between two replacements of a session’s refresh token. Refreshes in between write nothing to PostgreSQL, but a stolen refresh token can work unnoticed for this long, so [review the risk](../operate/large-clusters.md#rarer-token-rotation). With 0, every refresh replaces the token.',
  ),
  outageRefresh: choice(
    ['off', 'on'],
    'Whether signed-in users can open the app, and backends can change nodes, while PostgreSQL cannot commit. During an outage, a superseded refresh token or a session that was revoked seconds earlier can then read and send messages, so [review the risk](../concepts/database-outages.md#open-the-app-during-an-outage).',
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
    'Maximum queued password checks. Above this limit, sign-ins fail with OVERLOADED.',
  ),
  auditMs: reloadable(
    integer(365 * DAY, 'ms', { min: DAY, max: 3650 * DAY }, 'Audit log retention period.'),
  ),
  webhookPrivate: choice(
    ['off', 'on'],
    'Whether webhooks (`parley webhook`) and bot URLs may use loopback addresses, private network addresses and unencrypted HTTP.',
  ),
  slackUrl: text(
    '',
    /^$|^https?:\/\/[^\s/?#]+$/,
    'URL',
    'For tests only: a mock of Slack, which receives the token of an import instead of Slack. If set, imports may also fetch files from private addresses and over HTTP.',
  ),
  kafkaUrl: secret({
    unit: 'kafka:// URL',
    pattern: optional(isKafkaUrl),
    normalize: toUrlList,
    expected: `a URL such as kafkas://user:password@host:9093,other:9093/prefix, with only the options sasl, ca and actions${ENCODE_PASSWORD}`,
    doc: 'URL of a Kafka cluster that receives all events as CloudEvents, such as kafkas://parley:secret@one.example:9093,two.example:9093/parley?sasl=scram-sha-512&ca=/etc/parley/kafka-ca.pem. `kafkas` enables TLS, the path is the topic prefix (`parley.message-events`), `sasl` is plain, scram-sha-256 or scram-sha-512, and `ca` is the certificate of a private CA. Add `actions=on` to also export `action-events`. If empty, no events are sent to Kafka.',
  }),
  searchUrl: secret({
    unit: 'https:// URL',
    pattern: { test: (text) => text === '' || isSearchUrl(text) },
    expected:
      'a URL such as https://user:password@host:9200/parley, with a lowercase index prefix and only the options shards, replicas, ca (for https) and api_key (an encoded key instead of the user and password)',
    doc: 'URL of an [OpenSearch or Elasticsearch](../operate/opensearch.md) cluster that stores the search index, such as https://parley:secret@search.example:9200/parley?shards=4&ca=/etc/parley/search-ca.pem. The path is the index prefix, `shards` is the number of primary shards of a new index (1 to 1024, default 4), `replicas` is its maximum replica count (0 to 9, default 1), `api_key` is an encoded Elasticsearch API key that replaces the user and password, and `ca` is the certificate of a private CA. If empty, the index is stored in PostgreSQL.',
  }),
  searchPreviousUrl: secret({
    unit: 'https:// URL',
    pattern: { test: (text) => text === '' || isSearchUrl(text) },
    expected:
      'a URL such as https://user:password@host:9200/parley, with a lowercase index prefix and only the options shards, replicas, ca (for https) and api_key (an encoded key instead of the user and password)',
    doc: 'The former value of `PARLEY_SEARCH_URL` while you switch to PostgreSQL or another cluster. That index serves searches until the new index is complete, and is then deleted.',
  }),
  assistantUrl: address({
    unit: 'http:// or https:// URL without a user name',
    pattern: optional(isWebUrl),
    normalize: toUrl,
    hint: 'the form http://127.0.0.1:11434/v1',
    doc: 'URL of the OpenAI-compatible API that the [assistant](../operate/assistant.md) sends messages to, such as http://127.0.0.1:11434/v1. If empty, the assistant is disabled.',
  }),
  assistantModel: text(
    '',
    /^.{0,200}$/,
    'model name',
    'Model that the assistant uses. On Azure, the deployment name. Required if `PARLEY_ASSISTANT_URL` is set.',
  ),
  assistantApiKey: secret({
    unit: 'API key',
    pattern: /^[!-~]*$/,
    expected: 'an API key without spaces',
    doc: 'API key for `PARLEY_ASSISTANT_URL`, if the endpoint requires one.',
  }),
  assistantReasoningEffort: text(
    '',
    /^[a-z]{0,20}$/,
    'level such as none or low',
    'Sent to the assistant’s endpoint as `reasoning_effort`, unless empty.',
  ),
  assistantRate: integer(
    10,
    'requests per minute',
    { min: 1, max: 10_000 },
    'Rate limit for each user’s summaries and suggested replies.',
  ),
  assistantInputBytesMax: integer(
    8 * KIB,
    'bytes',
    { min: KIB, max: 256 * KIB },
    'Maximum size of the messages in one assistant request. The newest messages are kept. Raise it if the model’s context window allows.',
  ),
  assistantOutputTokensMax: integer(
    2048,
    'tokens',
    { min: 64, max: 16_384 },
    'Maximum output of the model for one assistant request, including its reasoning.',
  ),
  assistantDeadlineMs: integer(
    MINUTE,
    'ms',
    { min: 100, max: 5 * MINUTE },
    'Time that the model has to finish an assistant request, including retries.',
  ),
  sendHookUrl: text(
    '',
    /^$|^https?:\/\/([^\s/?#]+@)?([^\s/?#@:]+|\[[\da-fA-F:.]+\])(:\d+)?([/?#]\S*)?$/,
    'HTTP or HTTPS URL',
    'URL of a [hook](../build/send-hook.md) that can reject or modify each message before it is sent. It can have `user:password@` for Basic authentication. If empty, no hook is called.',
  ),
  sendHookSecret: secret({
    unit: 'secret of 16 characters or more',
    pattern: /^$|^.{16,}$/,
    expected: 'a single line of at least 16 characters',
    doc: 'Secret that signs requests to `PARLEY_SEND_HOOK_URL`. Required if that URL is set.',
  }),
  sendHookTimeoutMs: integer(
    SEND_HOOK_TIMEOUT_MS.default,
    'ms',
    SEND_HOOK_TIMEOUT_MS,
    'Time that `PARLEY_SEND_HOOK_URL` has to respond. The sender waits for the response.',
  ),
  sendHookContent: choice(
    ['all', 'messages'],
    'Whether `PARLEY_SEND_HOOK_URL` receives [every kind of content](../build/send-hook.md#kinds-of-content), or only messages and edits.',
  ),
  sendHookUnanswered: choice(
    SEND_HOOK_FAILURE_MODES.unanswered,
    'Whether content is rejected with a retryable error, or sent unchecked, while `PARLEY_SEND_HOOK_URL` is not responding.',
  ),
  pushContact: address({
    unit: 'mailto: or https:',
    pattern: optional(isContactUrl),
    normalize: toContactUrl,
    hint: 'the form mailto:admin@example.org or https://example.org',
    doc: 'Contact address for push service operators, such as mailto:admin@example.org. If empty, `PARLEY_PUBLIC_URL` is used if it is an https URL with a public host name. Otherwise, a placeholder is used. Apple rejects notifications for Safari if the contact has an internal domain.',
  }),
  pushPrivate: choice(
    ['off', 'on'],
    'Whether push endpoints may use loopback addresses, private network addresses and unencrypted HTTP. Users supply these endpoints. Use `on` for a self-hosted UnifiedPush server on the same network.',
  ),
  pushEncryptedSender: choice(
    ['off', 'on'],
    'Whether iOS and Android notifications name the sender of an end-to-end encrypted DM. With `on`, Apple and Google can read that name. The setting does not apply to groups, calls, named applications or devices whose `preview` is `none`.',
  ),
  pushTrace: choice(
    ['on', 'off'],
    'Whether to keep the outcome of every push notification in PostgreSQL for 7 days. With `off`, `parley push trace` shows only failures and the newest notifications of unread conversations.',
  ),
  pushThreads: choice(
    ['auto', '0', '1', '2', '3', '4', '5', '6', '7', '8'],
    'Number of [threads that send push notifications](../administer/push.md#threads). With `0`, the main thread sends them. With `auto`, threads start only under load.',
  ),
  apnsTopic: text(
    '',
    /^[A-Za-z0-9.-]{0,200}$/,
    'bundle id',
    'Bundle ID of the iOS app that receives notifications.',
  ),
  apnsKeyFile: path(
    '',
    'APNs authentication key file (.p8) from Apple. Requires `PARLEY_APNS_KEY_ID` and `PARLEY_APNS_TEAM_ID`.',
  ),
  apnsKeyId: text('', APPLE_ID, '', 'APNs key ID (10 characters).'),
  apnsTeamId: text('', APPLE_ID, '', 'Apple developer team ID (10 characters).'),
  apnsCertFile: path(
    '',
    'PEM file with the app’s APNs certificate and private key, as an alternative to the key file.',
  ),
  apnsUrl: siteUrl(
    'APNs endpoint for iOS notifications. Development builds need https://api.sandbox.push.apple.com.',
    'https://api.push.apple.com',
  ),
  fcmAccountFile: path(
    '',
    'JSON key file of a Firebase service account that can send notifications to the Android app.',
  ),
  fcmUrl: siteUrl('FCM endpoint for Android notifications.', 'https://fcm.googleapis.com'),
  pushRedisUrl: secret({
    unit: 'redis:// URLs',
    pattern: optional(isRedisUrlList),
    normalize: toUrlList,
    expected: `one or more URLs such as rediss://user:password@host:6379/0 or rediss://:password@host, separated by commas and without TLS options${ENCODE_PASSWORD}`,
    doc: 'URL of a Redis or Redis Cluster that stores the unread counts for badges in a large cluster, in the format of `PARLEY_REDIS_URL`. Set it on every gateway and worker node. Notifications wait while Redis is unavailable. If empty, PostgreSQL stores the counts.',
  }),
  pushCanary: text(
    '',
    /^$|^dev_[0-9a-z]{26}$/,
    'device id',
    'ID of a test device that receives one notification per minute, so that `parley_push_answers_total` reveals delivery failures.',
  ),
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
    'Maximum live connections per node or edge, across all gateway threads. Further connections are rejected with TOO_MANY_CONNECTIONS and a retry delay. The open-file limit or low memory can lower the maximum.',
  ),
  gatewayThreads: integer(
    0,
    'threads',
    { min: 0, max: 16 },
    'Number of threads that serve clients. More than one requires Linux. With 0, the node uses up to four, depending on its share of the machine’s cores and memory. With more than 16 brokers, a broker uses up to two, and with more than 2,048 one.',
  ),
  rateLimits: reloadable(
    choice(
      ['on', 'off'],
      'Whether to enforce the [work budget](work-budgets.md#work-budget) and the per-minute rate limits for each user and address across all connections and protocols. Per-connection burst limits and failed sign-in limits always apply.',
    ),
  ),
  requestRate: reloadable(
    integer(
      600,
      'requests/min',
      { min: 1, max: 10_000_000 },
      'Rate limit for HTTP requests per minute, across all protocols. It applies per user, or per address (IPv6: /64 network) for unauthenticated requests. Further requests fail with RATE_LIMITED. Sign-ins over live connections also count. The same limit applies to invalid tokens per address.',
    ),
  ),
  applicationWorkRate: reloadable(
    integer(
      4 * MIB,
      'bytes/s',
      { min: 64 * KIB, max: 1024 * MIB },
      "The rate at which the [work budget](work-budgets.md#work-budget-of-an-application) of each named application's backend refills on a node. Raise it if an import or a busy backend gets RATE_LIMITED.",
    ),
  ),
  frameRate: integer(
    200,
    'frames/s',
    { min: 1, max: 1_000_000 },
    'Sustained rate limit per connection, in frames per second. Together, a user’s connections have the same per-minute request limit as a single connection.',
  ),
  frameBurst: integer(
    1_000,
    'frames',
    { min: 1, max: 1_000_000 },
    'Maximum burst of frames per connection.',
  ),
  loginFailuresMax: reloadable(
    integer(
      10,
      'attempts',
      { min: 1, max: 1_000 },
      'Maximum failed sign-ins per username and address (IPv6: /64 network) within PARLEY_LOGIN_WINDOW_MS. Further attempts fail with RATE_LIMITED. Across all addresses, an account allows ten times as many failures in a window that is four times as long.',
    ),
  ),
  loginWindowMs: reloadable(
    integer(
      15 * MINUTE,
      'ms',
      { min: 1_000, max: DAY },
      'Window in which failed sign-ins are counted.',
    ),
  ),
  signupsPerHour: integer(
    100,
    'accounts',
    { min: 1, max: 1_000_000 },
    'Maximum sign-ups per hour from one public address, per node. Guests count while `PARLEY_SPAM_PROTECTION` is on. Private network addresses are exempt. Behind a proxy, set `PARLEY_TRUSTED_PROXIES` so that clients can be distinguished.',
  ),
  redisUrl: secret({
    unit: 'redis:// URLs',
    pattern: optional(isRedisUrlList),
    normalize: toUrlList,
    expected: `one or more URLs such as rediss://user:password@host:6379/0 or rediss://:password@host, separated by commas and without TLS options${ENCODE_PASSWORD}`,
    doc: 'URL of a Redis (or Valkey) server for shared rate limit counters, such as rediss://parley:secret@redis.example:6379/0 (`rediss` enables TLS). With Redis, limits per user and per address apply to the whole cluster. Comma-separated URLs of Redis Cluster nodes or Sentinels are tried in order. The user, password and database apply to Redis; for Sentinels, add `?sentinelPassword=…`, `sentinelUsername` or `sentinelMaster` if needed. Presence is also published to Redis for other programs (`PARLEY_PRESENCE`). The server keeps running if Redis is unavailable. If empty, each node enforces limits separately.',
  }),
} satisfies Record<string, ConfigEntry>;

/**
 * Parses one pair from PARLEY_OIDC_CHAT_GROUPS. Returns undefined if the text is not a valid pair. The provider's group
 * name may itself contain `=`.
 */
export function parseChatGroup(
  pair: string,
): { readonly group: string; readonly conversationId: string } | undefined {
  const at = pair.lastIndexOf('=');
  const group = pair.slice(0, Math.max(0, at)).trim();
  const raw = decodeId('cnv', pair.slice(at + 1).trim());
  if (group === '' || raw === undefined) return undefined;
  return { group, conversationId: encodeId('cnv', raw) };
}
