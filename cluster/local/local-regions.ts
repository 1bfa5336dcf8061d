/** Assigns the nodes of a local cluster to simulated regions in turn, and delays the traffic between regions. */
import { DelayProxy } from './delay-proxy.ts';
import { LOOPBACK, type NodePorts } from './node-ports.ts';

export class LocalRegions {
  readonly #count: number;
  /** The proxy through which other regions reach each node, by node ID. */
  readonly #proxies = new Map<number, DelayProxy>();

  constructor(count: number) {
    this.#count = count;
  }

  /** `ports` starts with node 1. */
  async start(ports: readonly NodePorts[], roundTripMs: number): Promise<void> {
    if (roundTripMs === 0) return;
    for (const [i, { peers }] of ports.entries())
      this.#proxies.set(i + 1, await DelayProxy.start(peers, roundTripMs));
  }

  getRegion(node: number): string {
    return `region-${((node - 1) % this.#count) + 1}`;
  }

  getEnv(node: number): Record<string, string> {
    const region = this.getRegion(node);
    const remote = [...this.#proxies].filter(([id]) => this.getRegion(id) !== region);
    return {
      PARLEY_REGION: region,
      PARLEY_NODE_DIAL_ADDRESSES: remote
        .map(([id, { port }]) => `${id}=${LOOPBACK}:${port}`)
        .join(),
    };
  }

  stop(): void {
    for (const proxy of this.#proxies.values()) proxy.stop();
  }
}
