/**
 * Links between gateways, used to forward client requests to the gateway that hosts the session. The main thread passes
 * the Link endpoints to this node's gateway threads, or asks another node to do the same.
 */
import type { MessagePort } from 'node:worker_threads';
import type { GatewayLocation } from '../../gateways/live/gateway-location.ts';
import type { NodeLane } from './node-links.ts';
import { markTransferable } from './rpc.ts';

interface GatewayLinksOptions {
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
  readonly #options: GatewayLinksOptions;

  constructor(options: GatewayLinksOptions) {
    this.#options = options;
  }

  /** The Link closes if there is no such gateway. */
  async connect(port: MessagePort, { node, gateway }: GatewayLocation): Promise<void> {
    const links = this.#options.links();
    const isHere = node === this.#options.node;
    const there = isHere ? this.#options.gateways()[gateway] : undefined;
    if (there !== undefined) await there.connectGateway(markTransferable(port));
    else if (isHere || links === undefined) port.close();
    else await links.dial(node, `sessions-${gateway}`, port);
  }

  /** Accepts a Link that another node opened to a gateway. Returns undefined if the Link is not meant for a gateway. */
  accept(lane: NodeLane, port: MessagePort): Promise<void> | undefined {
    const [, gateway] = /^sessions-(\d+)$/.exec(lane) ?? [];
    if (gateway === undefined) return undefined;
    return this.connect(port, { node: this.#options.node, gateway: Number(gateway) });
  }
}
