/**
 * Tracks the other nodes that serve clients, for `GET /v1/gateways`. Each node is queried separately, so an
 * unresponsive node does not delay news about the others.
 */
import type { Timer, Timers } from '../../core/clock.ts';
import type { GatewayAddress } from '../../gateways/rest/gateway-list.ts';

interface GatewayDirectoryOptions {
  readonly listOtherNodes: () => readonly number[];
  /** Resolves to undefined if the node does not serve clients. Rejects if it does not respond. */
  readonly fetchAddress: (node: number) => Promise<GatewayAddress | undefined>;
  readonly onAddresses: (others: readonly GatewayAddress[]) => Promise<void>;
  readonly timers: Timers;
}

interface QueryResult {
  /** Orders the queries, because a slow response must not replace the response to a later query. */
  readonly query: number;
  readonly address: GatewayAddress | undefined;
}

const POLL_MS = 3000;

export class GatewayDirectory {
  readonly #options: GatewayDirectoryOptions;
  readonly #results = new Map<number, QueryResult>();
  #queries = 0;
  #timer: Timer | undefined;

  constructor(options: GatewayDirectoryOptions) {
    this.#options = options;
  }

  start(): void {
    const { timers, listOtherNodes } = this.#options;
    this.#timer ??= timers.every(POLL_MS, () => {
      const nodes = listOtherNodes();
      const removed = [...this.#results.keys()].filter((node) => !nodes.includes(node));
      for (const node of removed) this.#results.delete(node);
      if (removed.length > 0) void this.#publish();
      for (const node of nodes) void this.refresh(node);
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Resolves once the local gateway has the node's current state. Never rejects. */
  async refresh(node: number): Promise<void> {
    const { listOtherNodes, fetchAddress } = this.#options;
    if (!listOtherNodes().includes(node)) return;
    const query = ++this.#queries;
    const address = await fetchAddress(node).catch(() => undefined);
    if (query < (this.#results.get(node)?.query ?? 0)) return;
    this.#results.set(node, { query, address });
    await this.#publish();
  }

  async #publish(): Promise<void> {
    const { listOtherNodes, onAddresses } = this.#options;
    const others = listOtherNodes().flatMap((other) => this.#results.get(other)?.address ?? []);
    // Ignore errors. If the gateway has stopped in the meantime, it no longer needs the list.
    await onAddresses(others).catch(() => undefined);
  }
}
