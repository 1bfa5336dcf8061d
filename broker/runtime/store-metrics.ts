/** The metrics of a store. */
import type { MetricSample } from '../../core/observe.ts';
import type { Residency } from './commands/residency.ts';
import type { StoreBudget } from './commands/store-budget.ts';
import type { Flusher } from './flush/flusher.ts';
import type { Gateways } from './links/gateways.ts';
import type { EngineLines } from './log/engine-lines.ts';
import type { PeerCounts } from './peers/peers.ts';
import type { ShardReport, StoreReport } from './peers/store-report.ts';
import type { BlockCache } from './rows/block-cache.ts';
import type { HotTail } from './rows/hot-tail.ts';
import type { ShardUnit } from './shard/shard-unit.ts';
import type { StoreLoop } from './store-loop.ts';

/** The parts of a store that metrics are read from. */
interface CountedStore {
  readonly loop: StoreLoop;
  readonly budget: StoreBudget;
  readonly hotTail: HotTail;
  readonly cache: BlockCache;
  readonly flusher: Flusher | undefined;
  readonly residency: Residency | undefined;
  readonly units: readonly ShardUnit[];
  readonly gateways: Gateways;
  readonly peerCounts: PeerCounts;
  readonly engines: EngineLines;
  report(): StoreReport;
}

export function storeMetrics(store: CountedStore): readonly MetricSample[] {
  const { loop, budget, hotTail, cache, flusher, residency, units } = store;
  const { shards } = store.report();
  const samples: MetricSample[] = [
    counter(
      'rows_total',
      'Rows appended to conversations.',
      sum(units, (u) => u.effects.rows),
    ),
    counter('frames_total', 'WAL frames, each one sync.', loop.frames),
    counter('frame_bytes_total', 'Bytes of WAL frames.', loop.frameBytes),
    counter('sync_ms_total', 'Time that frames took until durable, ms.', loop.syncMs),
    ...loop.syncSeconds.samples('parley_store_sync_seconds', 'The same, frame by frame.'),
    gauge('sync_longest_ms', 'Longest of those since the last reading, ms.', loop.syncLongestMs),
    gauge('loop_delay_longest_ms', 'Longest stall of the loop, ms.', loop.loopDelayLongestMs),
    counter('flushes_total', 'Flushes to the state store.', flusher?.flushes ?? 0),
    counter(
      'flush_ms_total',
      'Time from the begin of flushes to their end.',
      flusher?.flushMs ?? 0,
    ),
    counter('flush_bytes_total', 'Bytes put into flush batches.', flusher?.bytes ?? 0),
    gauge('flush_slice_longest_ms', 'Longest slice of a flush.', flusher?.longestSliceMs ?? 0),
    counter('merged_blocks_total', 'Small blocks merged away.', flusher?.merges ?? 0),
    gauge('disk_low', '1 while the disk is nearly full and sends are refused.', +budget.isDiskLow),
    gauge('queue_bytes', 'Commands taken and not answered, bytes.', budget.bytes),
    gauge('tail_bytes', 'Rows in memory, bytes.', hotTail.bytes),
    gauge('block_cache_bytes', 'Decoded blocks in memory, bytes.', cache.bytes),
    gauge('resident_bytes', 'Conversation state in memory.', residency?.residentBytes ?? 0),
    counter('loads_total', 'States loaded from the store.', residency?.loads ?? 0),
    counter('evictions_total', 'States given up.', residency?.evictions ?? 0),
    gauge('links', 'Gateways attached.', store.gateways.links.size),
    gauge('routes', 'Users served by a gateway.', store.gateways.routes.userCount),
    gauge(
      'courier_owed',
      'Membership changes on their way.',
      sum(units, (u) => (u.shard.isLeading ? u.courier.undelivered : 0)),
    ),
    gauge('shards', 'Shards of the whole cluster.', shards.length),
    gauge(
      'shards_led',
      'Shards whose leader is here.',
      sum(units, (u) => +u.shard.isLeading),
    ),
    gauge(
      'shards_stopped',
      'Shards stopped on a fault.',
      sum(units, (u) => +u.shard.hasFailed),
    ),
    gauge(
      'heads',
      'Recent changes in memory.',
      sum(units, (u) => u.heads.size),
    ),
    ...peerMetrics(store.peerCounts),
    ...engineMetrics(store.engines, shards),
    ...snapshotMetrics(store.peerCounts),
    ...followerLag(shards),
    gauge(
      'shards_held',
      'Shards with a replica here.',
      sum(shards, ({ isAbsent }) => +!isAbsent),
    ),
    ...refusals(budget),
  ];
  loop.syncLongestMs = 0;
  loop.loopDelayLongestMs = 0;
  return samples;
}

function refusals({ refused }: StoreBudget): MetricSample[] {
  return Object.entries(refused).map(([reason, value]) => ({
    ...counter('refused_total', 'Commands and reads refused.', value),
    labels: { reason },
  }));
}

function peerMetrics(counts: PeerCounts): MetricSample[] {
  const { sentBytes, receivedBytes, underWay, lacking, linksDown, refusedFrames, differences } =
    counts;
  return [
    counter(
      'state_sent_bytes_total',
      'Log from the disk, and state, sent to replicas that were away.',
      sentBytes,
    ),
    counter('state_received_bytes_total', 'State taken from other stores.', receivedBytes),
    gauge(
      'state_transfers',
      'Shards of which log from the disk, or state, is on its way.',
      underWay,
    ),
    gauge('shards_lacking', 'Shards whose state has yet to come from another store.', lacking),
    gauge('peer_links_down', 'Other stores that cannot be reached.', linksDown),
    counter(
      'peer_frames_refused_total',
      'Frames of other stores that made no sense.',
      refusedFrames,
    ),
    counter(
      'state_differences_total',
      'Times that this replica and another had done different things with the same entries.',
      differences,
    ),
  ];
}

function engineMetrics({ counts }: EngineLines, shards: readonly ShardReport[]): MetricSample[] {
  const on = shards.filter(({ engineState }) => engineState !== 'own');
  return [
    gauge('shards_on_engine', 'Shards here whose log an engine keeps.', on.length),
    gauge(
      'shards_engine_troubled',
      'Of those, the shards for which the engine cannot be used.',
      sum(on, ({ engineState }) => +(engineState !== 'well')),
    ),
    counter('engine_appends_total', 'Writes that the log engine acknowledged.', counts.appends),
    counter('engine_append_ms_total', 'Time that those took, ms.', counts.appendMs),
    counter('engine_bytes_total', 'Bytes of their records.', counts.bytes),
    counter('engine_failures_total', 'Calls of the log engine that failed.', counts.failures),
  ];
}

function snapshotMetrics({ snapshots }: PeerCounts): MetricSample[] {
  const { written = 0, taken = 0, failing = 0 } = snapshots ?? {};
  return [
    counter('snapshots_written_total', 'Snapshots of shards written to media storage.', written),
    counter('snapshots_taken_total', 'Shards that came out of their snapshots.', taken),
    gauge('snapshots_failing', 'Shards led here whose snapshots are not kept up.', failing),
  ];
}

/** Of each store with followers of shards that are led here. */
function followerLag(shards: readonly ShardReport[]): MetricSample[] {
  const lag = new Map<number, number>();
  for (const { followers } of shards)
    for (const { replica, behind } of followers) lag.set(replica, (lag.get(replica) ?? 0) + behind);
  const help = 'Entries that the followers on this node lack of shards led here.';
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
