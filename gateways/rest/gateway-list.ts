/** The cluster's gateways as reported to clients (`GET /v1/gateways`). */

export interface GatewayAddress {
  readonly url: string;
  /** Empty if the operator has not set a region. */
  readonly region: string;
  /** The connection load, from 0 (none) to 1 (at capacity), in hundredths. */
  readonly load: number;
  /** True if the gateway is asking its clients to reconnect elsewhere and is not accepting new clients. */
  readonly draining: boolean;
}

/**
 * Sorts the best gateway first: not draining, in the requested region if possible, and with the lowest load. The sort
 * is stable. Nodes behind one URL count as one gateway, ranked by the best of them.
 */
export function rankGateways(
  gateways: readonly GatewayAddress[],
  region: string,
): readonly GatewayAddress[] {
  const isElsewhere = (one: GatewayAddress): number =>
    Number(region !== '' && one.region !== region);
  const sorted = gateways.toSorted(
    (a, b) =>
      Number(a.draining) - Number(b.draining) || isElsewhere(a) - isElsewhere(b) || a.load - b.load,
  );
  return sorted.filter(({ url }, i) => sorted.findIndex((one) => one.url === url) === i);
}

export function computeLoad(connections: number, connectionsMax: number): number {
  return Math.round((100 * connections) / connectionsMax) / 100;
}
