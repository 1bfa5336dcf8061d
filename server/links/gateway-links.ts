/**
 * Links between gateways, used to forward client requests to the gateway that hosts the session. The main thread passes
 * the Link endpoints to this node's gateway threads, or requests that another node do so.
 */
import type { MessagePort } from 'node:worker_threads';
import type { GatewayPlace } from '../../gateways/gateway-place.ts';
import type { NodeLane } from './node-links.ts';
import { transferred } from './rpc.ts';

interface GatewayLinksParts {
  readonly node: number;
  /** This node's running gateways, indexed by number. */
  readonly gateways: () => readonly {
    readonly connectGateway: (port: MessagePort) => Promise<void>;
  }[];
  /** Returns undefined on a single node. */
  readonly links: () =>
    | { readonly dial: (node: number, lane: NodeLane, port: MessagePort) => Promise<void> }
    | undefined;
}

export class GatewayLinks {
  readonly #parts: GatewayLinksParts;

  constructor(parts: GatewayLinksParts) {
    this.#parts = parts;
  }

  /** The Link closes if there is no such gateway. */
  async connect(port: MessagePort, { node, gateway }: GatewayPlace): Promise<void> {
    const links = this.#parts.links();
    const isHere = node === this.#parts.node;
    const there = isHere ? this.#parts.gateways()[gateway] : undefined;
    if (there !== undefined) await there.connectGateway(transferred(port));
    else if (isHere || links === undefined) port.close();
    else await links.dial(node, `sessions-${gateway}`, port);
  }

  /** Accepts a Link that another node opened to a gateway. Returns undefined if the Link is for something else. */
  arrived(lane: NodeLane, port: MessagePort): Promise<void> | undefined {
    const [, gateway] = /^sessions-(\d+)$/.exec(lane) ?? [];
    if (gateway === undefined) return undefined;
    return this.connect(port, { node: this.#parts.node, gateway: Number(gateway) });
  }
}
