/** Counts the work that a world's faults and traffic cause. */
export interface Counters {
  /** Records sent in either direction between gateways and stores. */
  gatewayRecords: number;
  /** Records sent between stores. */
  peerRecords: number;
  dials: number;
  /** Dials that were refused or timed out. */
  failedDials: number;
  /** Dials through a third node. */
  relayedDials: number;
  /** Pings and timeouts on Links between nodes without a common shard, in clusters with quiet Links. */
  distantPings: number;
  distantTimeouts: number;
  /** The number of times that a live connection had to check whether it had missed anything. */
  resyncs: number;
  /** Connections that a gateway closed. Sockets that a fault breaks are not included. */
  closedConnections: number;
}

export function createCounters(): Counters {
  return {
    gatewayRecords: 0,
    peerRecords: 0,
    dials: 0,
    failedDials: 0,
    relayedDials: 0,
    distantPings: 0,
    distantTimeouts: 0,
    resyncs: 0,
    closedConnections: 0,
  };
}

export function sumCounters(all: readonly Counters[]): Counters {
  const sum = createCounters();
  for (const name of Object.keys(sum) as (keyof Counters)[])
    for (const counters of all) sum[name] += counters[name];
  return sum;
}

/** Formats the counters that are contained in the counts of one or more runs. */
export function formatCounters(counts: ReadonlyMap<string, number>): string {
  const get = (name: keyof Counters): number => counts.get(name) ?? 0;
  return [
    `${get('gatewayRecords')} gateway records`,
    `${get('peerRecords')} peer records`,
    `${get('dials')} dials (${get('failedDials')} failed, ${get('relayedDials')} relayed)`,
    `${get('distantPings')} pings and ${get('distantTimeouts')} timeouts between distant nodes`,
    `${get('resyncs')} resyncs`,
    `${get('closedConnections')} closed connections`,
  ].join(', ');
}

/** Formats the number of operations that the availability check completed. */
export function formatProbes(counts: ReadonlyMap<string, number>): string {
  return `${counts.get('probes') ?? 0} availability probes (${counts.get('degradedProbes') ?? 0} with a node down)`;
}
