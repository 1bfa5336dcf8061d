/** Presents a node's gateway threads as one gateway. Every method of `GatewayCalls` needs a row here. */
import { invariant } from '../../core/invariant.ts';
import type { MetricSample } from '../../core/monitoring/observe.ts';
import type { GatewayCalls } from './gateway-thread.ts';

/** A forwarded session request goes to the thread that its connection ID names, so `connectGateway` has no row. */
export type NodeGateway = Omit<GatewayCalls, 'connectGateway'>;

/** Gauges that report the worst thread. So does any other gauge of a time or a ratio, by its maximum. */
const LOWEST_GAUGES: ReadonlySet<string> = new Set([
  'parley_rates_shared',
  'parley_gateway_connections_max',
  'parley_certificate_end_timestamp_seconds',
]);
const HIGHEST_GAUGES: ReadonlySet<string> = new Set([
  'parley_push_places_away',
  'parley_push_store_conflict',
]);

export function combineGateways(threads: readonly NodeGateway[]): NodeGateway {
  /** Waits for every thread even if one fails, and then rejects, so that the caller can retry or stop. */
  const gather = async <T>(call: (thread: NodeGateway) => Promise<T>): Promise<T[]> => {
    const results = threads.map(call);
    await Promise.allSettled(results);
    return Promise.all(results);
  };
  const toAll = async (call: (thread: NodeGateway) => Promise<void>): Promise<void> => {
    await gather(call);
  };
  let edges = 0;
  return {
    start: () => toAll((thread) => thread.start()),
    listen: async (shared) => pick(await gather((thread) => thread.listen(shared)), 0),
    onRevoked: (revocations) => toAll((thread) => thread.onRevoked(revocations)),
    setDatabaseOutage: (startMs) => toAll((thread) => thread.setDatabaseOutage(startMs)),
    reloadKeys: () => toAll((thread) => thread.reloadKeys()),
    onUserEvents: (events) => toAll((thread) => thread.onUserEvents(events)),
    onUserWrite: (write) => toAll((thread) => thread.onUserWrite(write)),
    pushHint: (hint) => toAll((thread) => thread.pushHint(hint)),
    configure: (settings) => toAll((thread) => thread.configure(settings)),
    setPolicies: (changes) => toAll((thread) => thread.setPolicies(changes)),
    setRemoteGateways: (gateways) => toAll((thread) => thread.setRemoteGateways(gateways)),
    setDependencyStatus: (status) => toAll((thread) => thread.setDependencyStatus(status)),
    setStoreWarnings: (warnings) => toAll((thread) => thread.setStoreWarnings(warnings)),
    drain: () => toAll((thread) => thread.drain()),
    moveConnections: (count, withinMs) =>
      toAll((thread) => thread.moveConnections(count, withinMs)),
    drainAndWait: (deadlineMs) => toAll((thread) => thread.drainAndWait(deadlineMs)),
    undrain: () => toAll((thread) => thread.undrain()),
    stop: () => toAll((thread) => thread.stop()),
    countApplication: (id, request) => pick(threads, id).countApplication(id, request),
    // The threads share their work budgets.
    chargeReads: (userId, costUs) => pick(threads, 0).chargeReads(userId, costUs),
    connectEdge: (port) => pick(threads, edges++).connectEdge(port),
    // A sum that left out a slow thread would look like a counter reset.
    metrics: async () => mergeSamples((await gather((thread) => thread.metrics())).flat()),
    getState: async () => mergeStates(await gather((thread) => thread.getState())),
    getSendCounts: async () => sumColumns(await gather((thread) => thread.getSendCounts())),
    listLiveDevices: async (users) =>
      (await gather((thread) => thread.listLiveDevices(users))).flat(),
    findHops: async (message) => mergeHops(await gather((thread) => thread.findHops(message))),
  };
}

type Result<Name extends keyof NodeGateway> = Awaited<ReturnType<NodeGateway[Name]>>;

function pick<T>(items: readonly T[], turn: number): T {
  const item = items[turn % items.length];
  invariant(item !== undefined, 'node.has-gateway-thread');
  return item;
}

function sumColumns(rows: readonly (readonly number[])[]): readonly number[] {
  return rows.reduce((sums, row) => sums.map((sum, i) => sum + (row[i] ?? 0)));
}

function mergeStates(states: readonly Result<'getState'>[]): Result<'getState'> {
  return {
    notReady: [...new Set(states.flatMap(({ notReady }) => notReady))],
    connections: states.reduce((sum, { connections }) => sum + connections, 0),
    webSockets: states
      .map(({ webSockets }) => webSockets)
      .reduce((sum, next) => ({
        ...sum,
        nodeTlsConnections: sum.nodeTlsConnections + next.nodeTlsConnections,
        reachedLimits: [...new Set([...sum.reachedLimits, ...next.reachedLimits])],
      })),
  };
}

function mergeHops(traces: readonly Result<'findHops'>[]): Result<'findHops'> {
  const hops = traces.flatMap((trace) => trace.hops).toSorted((a, b) => a.timeMs - b.timeMs);
  const arrivals = hops.filter(({ kind }) => kind === 'arrived');
  const count = arrivals.reduce((sum, hop) => sum + hop.count, 0);
  return {
    sinceMs: Math.max(...traces.map(({ sinceMs }) => sinceMs)),
    // The message has arrived at the node when it has reached the last thread.
    hops: hops.flatMap((hop) => {
      if (hop === arrivals.at(-1)) return { ...hop, count };
      return hop.kind === 'arrived' ? [] : hop;
    }),
    slow: traces.flatMap(({ slow }) => slow),
  };
}

export function mergeSamples(samples: readonly MetricSample[]): readonly MetricSample[] {
  const merged = new Map<string, MetricSample>();
  for (const sample of samples) {
    const key = `${sample.name}${JSON.stringify(sample.labels)}`;
    const known = merged.get(key);
    merged.set(key, known ? { ...sample, value: mergeValue(sample, known.value) } : sample);
  }
  return [...merged.values()];
}

function mergeValue({ name, kind, value }: MetricSample, other: number): number {
  if (LOWEST_GAUGES.has(name)) return Math.min(value, other);
  const isLevel =
    kind === 'gauge' && (HIGHEST_GAUGES.has(name) || /_(ms|seconds|ratio)$/.test(name));
  return isLevel ? Math.max(value, other) : value + other;
}
