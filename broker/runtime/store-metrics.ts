/** Collects a store's metrics. */
import type { MetricSample } from '../../core/monitoring/observe.ts';
import type { ClusterMap } from '../placement/cluster-map.ts';
import { countShardsAtRisk } from '../placement/topology.ts';
import type { Residency } from './commands/residency.ts';
import { REJECTIONS } from './commands/rejections.ts';
import type { StoreBudget } from './commands/store-budget.ts';
import type { Flusher } from './flush/flusher.ts';
import type { Gateways } from './links/gateways.ts';
import type { EngineManager } from './log/engine-manager.ts';
import type { PeerCounts } from './peers/peer-counts.ts';
import type { ShardReport, StoreReport } from './peers/store-report.ts';
import type { BlockCache } from './rows/block-cache.ts';
import type { HotTail } from './rows/hot-tail.ts';
import type { ShardUnit } from './shard/shard-unit.ts';
import type { StoreLoop } from './store-loop.ts';
import type { Archiver } from './archive/archiver.ts';
import type { BlockReads } from './rows/block-reads.ts';

/** The store components that metrics are read from. */
interface StoreMetricsSource {
  readonly loop: StoreLoop;
  readonly budget: StoreBudget;
  readonly hotTail: HotTail;
  readonly cache: BlockCache;
  readonly flusher: Flusher | undefined;
  readonly residency: Residency | undefined;
  readonly units: readonly ShardUnit[];
  readonly gateways: Gateways;
  readonly peerCounts: PeerCounts;
  readonly engines: EngineManager;
  readonly clusterMap: ClusterMap | undefined;
  readonly archiver: Archiver | undefined;
  readonly blockReads: BlockReads | undefined;
  report(): StoreReport;
}

export function collectStoreMetrics(store: StoreMetricsSource): readonly MetricSample[] {
  const { loop, budget, hotTail, cache, flusher, residency, units } = store;
  const { shards } = store.report();
  const samples: MetricSample[] = [
    counter(
      'rows_total',
      'Rows appended to conversations, counted on every replica.',
      sum(units, (u) => u.effects.rows),
    ),
    counter(
      'messages_total',
      'Messages committed in the shards led by this node. The sum over all nodes counts each message once.',
      sum(units, (u) => u.effects.messages),
    ),
    gauge(
      'applied_entries',
      'Sum of the applied log positions of this node’s shards.',
      sum(units, (u) => u.shard.applied),
    ),
    counter('frames_total', 'WAL frames written, one sync each.', loop.frames),
    counter('frame_bytes_total', 'Bytes written in WAL frames.', loop.frameBytes),
    counter('sync_ms_total', 'Total time until WAL frames were durable, in ms.', loop.syncMs),
    ...loop.syncSeconds.samples('parley_store_sync_seconds', 'Time until a WAL frame is durable.'),
    gauge('sync_longest_ms', 'Longest WAL sync since the last scrape, in ms.', loop.syncLongestMs),
    gauge('loop_delay_longest_ms', 'Longest event loop delay, in ms.', loop.loopDelayLongestMs),
    gauge(
      'loop_delay_recent_ms',
      'Longest event loop delay in the last one to two minutes, in ms.',
      loop.loopDelayRecentMs,
    ),
    counter('flushes_total', 'Flushes to the state store.', flusher?.flushes ?? 0),
    counter('flush_ms_total', 'Total duration of flushes, in ms.', flusher?.flushMs ?? 0),
    counter('flush_bytes_total', 'Bytes written to flush batches.', flusher?.bytes ?? 0),
    gauge('flush_slice_longest_ms', 'Longest flush slice, in ms.', flusher?.longestSliceMs ?? 0),
    counter('merged_blocks_total', 'Small blocks merged into larger blocks.', flusher?.merges ?? 0),
    gauge('disk_low', '1 while the disk is nearly full and sends are rejected.', +budget.isDiskLow),
    gauge('queue_bytes', 'Size of accepted commands awaiting a response, in bytes.', budget.bytes),
    gauge('tail_bytes', 'Size of rows in memory, in bytes.', hotTail.bytes),
    gauge('block_cache_bytes', 'Size of decoded blocks in memory, in bytes.', cache.bytes),
    gauge(
      'resident_bytes',
      'Bytes of conversation state in memory.',
      residency?.residentBytes ?? 0,
    ),
    counter('loads_total', 'Conversation states loaded from the store.', residency?.loads ?? 0),
    counter('evictions_total', 'Conversations evicted from memory.', residency?.evictions ?? 0),
    gauge('links', 'Connected gateways.', store.gateways.links.size),
    gauge('routes', 'Users served by a gateway.', store.gateways.routes.userCount),
    gauge(
      'courier_owed',
      'Membership changes pending delivery.',
      sum(units, (u) => (u.shard.isLeading ? u.courier.undelivered : 0)),
    ),
    ...shardMetrics(units),
    gauge(
      'heads',
      'Recent changes held in memory.',
      sum(units, (u) => u.heads.size),
    ),
    riskMetric(store.clusterMap),
    ...peerMetrics(store.peerCounts),
    ...engineMetrics(store.engines, shards),
    ...snapshotMetrics(store.peerCounts),
    ...followerLagMetrics(shards),
    gauge(
      'shards_held',
      'Shards with a replica on this node.',
      sum(shards, ({ isAbsent }) => +!isAbsent),
    ),
    ...archiveMetrics(store),
    ...rejectionMetrics(budget),
  ];
  loop.syncLongestMs = 0;
  loop.loopDelayLongestMs = 0;
  return samples;
}

export function archiveMetrics({ archiver, blockReads }: StoreMetricsSource): MetricSample[] {
  const { movedSegments = 0, passes = 0, isStalled = false, isRecalling = false } = archiver ?? {};
  const { reads = 0, hasMissing = false } = blockReads?.archive ?? {};
  return [
    counter('history_moved_total', 'History segments moved to or from Cassandra.', movedSegments),
    counter('history_passes_total', 'Scans for old history that left no backlog.', passes),
    counter('history_reads_total', 'History segments requested from Cassandra.', reads),
    gauge('history_stalled', '1 while Cassandra errors prevent moving history.', +isStalled),
    gauge('history_missing', '1 for an hour after a history segment was not found.', +hasMissing),
    gauge('history_recalling', '1 until a recall from Cassandra is complete.', +isRecalling),
  ];
}

function rejectionMetrics({ refused }: StoreBudget): MetricSample[] {
  // An alert cannot see the first increase of a series that does not start at 0.
  const zeros = Object.fromEntries(Object.keys(REJECTIONS).map((reason) => [reason, 0]));
  return Object.entries({ ...zeros, ...refused }).map(([reason, value]) => ({
    ...counter('refused_total', 'Rejected commands and reads.', value),
    labels: { reason },
  }));
}

function riskMetric(map: ClusterMap | undefined): MetricSample {
  const help =
    'Shards whose planned placement does not survive the loss of a region, zone or host.';
  return gauge('shards_at_risk', help, map === undefined ? 0 : countShardsAtRisk(map));
}

function peerMetrics(counts: PeerCounts): MetricSample[] {
  const {
    sentBytes,
    receivedBytes,
    underWay: inFlight,
    lacking,
    linksDown,
    refusedFrames,
    differences,
  } = counts;
  return [
    counter(
      'state_sent_bytes_total',
      'Bytes of on-disk log and state sent to lagging replicas.',
      sentBytes,
    ),
    counter(
      'state_received_bytes_total',
      'Bytes of state received from other stores.',
      receivedBytes,
    ),
    gauge(
      'state_transfers',
      'Shards with a transfer of on-disk log or state in progress.',
      inFlight,
    ),
    gauge('shards_lacking', 'Shards waiting for state from another store.', lacking),
    gauge('peer_links_down', 'Unreachable peer stores.', linksDown),
    counter(
      'peer_frames_refused_total',
      'Invalid frames received from peer stores.',
      refusedFrames,
    ),
    counter(
      'state_differences_total',
      'Times this replica and another diverged after applying the same entries.',
      differences,
    ),
  ];
}

function engineMetrics({ counts }: EngineManager, shards: readonly ShardReport[]): MetricSample[] {
  const on = shards.filter(({ engineState }) => engineState !== 'own');
  return [
    gauge(
      'shards_on_engine',
      'Shards on this node whose log is stored in a log engine.',
      on.length,
    ),
    gauge(
      'shards_engine_troubled',
      'Shards on this node whose log engine is unavailable.',
      sum(on, ({ engineState }) => +(engineState !== 'well')),
    ),
    counter('engine_appends_total', 'Writes acknowledged by the log engine.', counts.appends),
    counter(
      'engine_append_ms_total',
      'Total duration of log engine writes, in ms.',
      counts.appendMs,
    ),
    counter('engine_bytes_total', 'Bytes of records written to the log engine.', counts.bytes),
    counter('engine_failures_total', 'Failed log engine calls.', counts.failures),
  ];
}

function snapshotMetrics({ snapshots }: PeerCounts): MetricSample[] {
  const { written = 0, taken = 0, failing = 0 } = snapshots ?? {};
  return [
    counter('snapshots_written_total', 'Shard snapshots written to media storage.', written),
    counter('snapshots_taken_total', 'Shards restored from snapshots.', taken),
    gauge('snapshots_failing', 'Shards led by this node whose snapshots are failing.', failing),
  ];
}

/** Returns the replication lag of each follower store, for the shards that this node leads. */
function followerLagMetrics(shards: readonly ShardReport[]): MetricSample[] {
  const lag = new Map<number, number>();
  for (const { followers } of shards)
    for (const { replica, behind } of followers) lag.set(replica, (lag.get(replica) ?? 0) + behind);
  const help = 'Entries by which a follower node lags in the shards led by this node.';
  return [...lag].map(([node, value]) => ({
    ...gauge('follower_lag_entries', help, value),
    labels: { node: String(node) },
  }));
}

function counter(name: string, help: string, value: number): MetricSample {
  return { name: `parley_store_${name}`, kind: 'counter', help, value };
}

function gauge(name: string, help: string, value: number): MetricSample {
  return { name: `parley_store_${name}`, kind: 'gauge', help, value };
}

function sum<T>(of: readonly T[], value: (item: T) => number): number {
  return of.reduce((total, item) => total + value(item), 0);
}

function shardMetrics(units: StoreMetricsSource['units']): MetricSample[] {
  return [
    gauge('shards', 'Shards in the cluster.', units.length),
    gauge(
      'shards_led',
      'Shards led by this node.',
      sum(units, (u) => +u.shard.isLeading),
    ),
    gauge(
      'shards_stopped',
      'Shards stopped by a fault.',
      sum(units, (u) => +u.shard.hasFailed),
    ),
    gauge(
      'quarantined',
      'Quarantined conversations and accounts in the shards led by this node.',
      sum(units, (u) => (u.shard.isLeading ? u.quarantine.size : 0)),
    ),
  ];
}
