/** Spawns a node's gateway threads and makes them listen on the same ports (docs/decisions/0086). */
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads';
import { allocateNodeLimits } from '../../api/admission/node-limits.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { findFreePorts, HTTP_LISTENER, WEBSOCKET_LISTENER } from '../../gateways/http/listen.ts';
import { raiseUwsHeaderLimit } from '../../gateways/websocket/uws-library.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { countGatewayThreads } from '../../platform/config/gateway-thread-count.ts';
import { createRpcClient, serveCalls } from '../../cluster/links/rpc.ts';
import { getDefaultWsPort, keepIfFree } from './fast-port-plan.ts';
import { combineGateways, type NodeGateway } from './gateway-fanout.ts';
import type { CommonGatewayOptions, GatewayCalls, GatewayThreadOptions } from './gateway-thread.ts';
import type { GatewayPorts } from './http-frontend.ts';
import { RevocationBarrier } from './revocation-barrier.ts';
import type { Thread } from './spawn.ts';
import { attributeCalls } from './call-owners.ts';
import { readNodeShare } from '../../platform/config/node-share.ts';

interface GatewayThreadsOptions {
  readonly config: Config;
  readonly log: Logger;
  readonly common: CommonGatewayOptions;
  readonly activity: SharedArrayBuffer;
  /** The objects that serve the threads' calls to the main thread. */
  readonly services: readonly object[];
  /** Resolves to undefined on a standalone server. */
  readonly createDialPort: () => Promise<MessagePort | undefined>;
  readonly spawn: (options: GatewayThreadOptions, transfer: MessagePort[]) => Worker;
}

export class GatewayThreads {
  /** Indexed by the gateway number in connection IDs. */
  readonly threads: readonly Thread<GatewayCalls>[];
  readonly calls: NodeGateway;
  readonly #config: Config;

  static async create(options: GatewayThreadsOptions): Promise<GatewayThreads> {
    const length = countGatewayThreads(options.config, readNodeShare(options.config));
    const dialPorts = await Promise.all(Array.from({ length }, options.createDialPort));
    return new GatewayThreads(options, dialPorts);
  }

  private constructor(
    { config, log, common, activity, services, spawn }: GatewayThreadsOptions,
    dialPorts: readonly (MessagePort | undefined)[],
  ) {
    this.#config = config;
    const count = dialPorts.length;
    if (count < config.gatewayThreads)
      log.warn('PARLEY_GATEWAY_THREADS is ignored: several gateway threads require Linux');
    if (count > 1) log.info('serving clients on several gateway threads', { threads: count });
    const nodeLimits = count > 1 ? allocateNodeLimits(REAL_RANDOM) : undefined;
    const barrier = new RevocationBarrier();
    const chargeReads = (userId: string, costUs: number): void =>
      void this.calls.chargeReads(userId, costUs).catch(() => undefined);
    const targets = services.map((service) =>
      attributeCalls(count > 1 ? barrier.guard(service) : service, chargeReads),
    );
    const siblings: Pick<NodeGateway, 'onUserWrite'> = {
      onUserWrite: (write) => this.calls.onUserWrite(write),
    };
    this.threads = dialPorts.map((dialPort, gateway) => {
      const [control, main] = [new MessageChannel(), new MessageChannel()];
      serveCalls(main.port1, log, ...targets, siblings);
      const options: GatewayThreadOptions = {
        ...common,
        name: gateway === 0 ? 'gateway' : `gateway-${gateway}`,
        place: { node: config.nodeId, gateway },
        nodeLimits,
        activity,
        dialPort,
        control: control.port2,
        main: main.port2,
      };
      const worker = spawn(options, [
        options.control,
        options.main,
        ...(dialPort ? [dialPort] : []),
      ]);
      return { worker, calls: createRpcClient<GatewayCalls>(control.port1) };
    });
    const all = combineGateways(this.threads.map(({ calls }) => calls));
    this.calls = { ...all, onRevoked: (revocations) => barrier.track(all.onRevoked(revocations)) };
  }

  /** No thread listens until all have started. Otherwise the fastest would take every client after a restart. */
  async start(): Promise<GatewayPorts> {
    raiseUwsHeaderLimit();
    await this.calls.start();
    if (this.threads.length === 1) return this.calls.listen(undefined);
    const { host } = this.#config;
    const wanted = this.#config.wsPort || (await keepIfFree(host, getDefaultWsPort(this.#config)));
    const [httpPort = 0, wsPort = 0] = await findFreePorts([
      { ...HTTP_LISTENER, host, port: this.#config.httpPort },
      { ...WEBSOCKET_LISTENER, host, port: wanted },
    ]);
    return this.calls.listen({ httpPort, wsPort });
  }
}
