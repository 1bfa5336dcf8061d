/**
 * `node-share`: one real node carries its share of a large cluster. Its store receives the same messages over one Link
 * and over many, and the cost of a slab is the extra CPU time divided by the extra slabs.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { MessageChannel } from 'node:worker_threads';
import type { TrialNodes } from '../../cli/capacity/trial-nodes.ts';
import { createNatsAccess } from '../../cluster/links/nats/nats-access.ts';
import { createNodeCertificates } from '../../cluster/links/node-certificates.ts';
import { StoreDialer, type DialSettings } from '../../cluster/links/store-dialer.ts';
import { NatsCluster } from '../../cluster/links/testing/nats-cluster.ts';
import { LOOPBACK } from '../../cluster/local/node-ports.ts';
import type { Link } from '../../core/wire/link.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import { fetchMetric } from '../../tests/harness/metrics-page.ts';
import { round } from '../load/fleet.ts';
import { readCpuSeconds } from '../../tests/harness/machine.ts';
import { computeMedians } from '../compare/medians.ts';
import { measureConnections } from './node-share-connections.ts';
import { ShareGateways } from './node-share-gateways.ts';
import {
  SETTLE_MS,
  fetchResidentBytes,
  measureAboveIdle,
  sendBursts,
  withNode,
} from './node-share-load.ts';
import type { BenchOptions, Report } from '../options.ts';

export interface NodeShareOptions extends BenchOptions {
  /** In ascending order. */
  readonly links: readonly number[];
  readonly nats: boolean;
}

interface Dialer {
  readonly usesNats: boolean;
  readonly dial: () => Link;
  readonly stop: () => void;
}

/** `gatewayUs` is this process, which runs a gateway's Link code. */
type Total = 'storeUs' | 'gatewayUs' | 'natsUs' | 'slabs' | 'commits' | 'syncs';
type Costs = Awaited<ReturnType<typeof measureAboveIdle<Total>>>;

const STORE_NODE = 1;
const OWN_NODE = 2;
const WARM_LINKS = 64;
const WARM_RATE = 2000;

export async function runNodeShare(options: NodeShareOptions): Promise<Report> {
  const { links, connections } = options;
  const nats = options.nats ? await NatsCluster.create(1) : undefined;
  try {
    return {
      ...(links.length > 0 &&
        (await withNode((node) => measureLinks(node, nats, options), nats?.settings))),
      ...(connections > 0 && {
        gateway: await withNode((node) => measureConnections(node, options)),
      }),
    };
  } finally {
    await nats?.stop();
  }
}

async function measureLinks(
  node: TrialNodes,
  nats: NatsCluster | undefined,
  options: NodeShareOptions,
): Promise<Report> {
  await nats?.start(node.getPeerAccess().secret);
  const direct = await createDialer(node);
  const overNats = nats && (await createDialer(node, nats));
  const trial = new LinksTrial(node, nats, options);
  try {
    await trial.warmUp(direct);
    if (overNats !== undefined) await trial.warmUp(overNats);
    const turns: Report[] = [];
    while (turns.length < options.turns) {
      const one = await trial.measureOneLink(direct);
      turns.push({
        oneLink: one,
        direct: await trial.measureSizes(direct, one),
        ...(overNats && { nats: await trial.measureSizes(overNats, one) }),
      });
      process.stderr.write(`${JSON.stringify(turns.at(-1))}\n`);
    }
    const { bytesPerLink, gateways } = trial;
    return {
      ...(computeMedians(turns) as Report),
      bytesPerLink,
      failures: gateways.counts.failures,
    };
  } finally {
    trial.gateways.close();
    direct.stop();
    overNats?.stop();
  }
}

class LinksTrial {
  readonly gateways = new ShareGateways();
  /** From the first turn, because later turns reuse its memory. */
  bytesPerLink: number | undefined;
  readonly #node: TrialNodes;
  readonly #nats: NatsCluster | undefined;
  readonly #options: NodeShareOptions;
  readonly #send = (): void => this.gateways.send();

  constructor(node: TrialNodes, nats: NatsCluster | undefined, options: NodeShareOptions) {
    this.#node = node;
    this.#nats = nats;
    this.#options = options;
  }

  async warmUp(dialer: Dialer): Promise<void> {
    await this.#grow(WARM_LINKS, dialer);
    await sendBursts({ rate: WARM_RATE, seconds: this.#options.warm }, this.#send);
    this.gateways.close();
  }

  async measureOneLink(dialer: Dialer): Promise<Costs> {
    const costs = await this.#measure(1, dialer);
    this.gateways.close();
    return costs;
  }

  async measureSizes(dialer: Dialer, one: Costs): Promise<Report> {
    const sizes: Record<number, Report> = {};
    const bytesBefore = await fetchResidentBytes(this.#node);
    for (const links of this.#options.links) {
      const many = await this.#measure(links, dialer);
      const extra = (name: Total): number => many.perMessage[name] - one.perMessage[name];
      const perSlab = (name: Total): number => round(extra(name) / extra('slabs'));
      const linkUs = {
        storeSlab: perSlab('storeUs'),
        gatewaySlab: perSlab('gatewayUs'),
        natsSlab: perSlab('natsUs'),
      };
      sizes[links] = { ...many, linkUs };
    }
    const addedBytes = (await fetchResidentBytes(this.#node)) - bytesBefore;
    this.bytesPerLink ??= Math.round(addedBytes / Math.max(...this.#options.links));
    this.gateways.close();
    return sizes;
  }

  async #grow(links: number, { dial, usesNats }: Dialer): Promise<void> {
    await this.gateways.grow(links, dial);
    await sleep(2 * SETTLE_MS);
    const url = this.#node.addresses[0]?.url ?? '';
    if (usesNats)
      await waitFor(
        async () => (await fetchMetric(url, 'parley_node_nats_links')) === links,
        'all Links to use NATS',
      );
  }

  async #measure(links: number, dialer: Dialer): Promise<Costs> {
    await this.#grow(links, dialer);
    return measureAboveIdle(this.#options, () => this.#read(), this.#send);
  }

  async #read(): Promise<Record<Total, number>> {
    const { cpu, syncs } = await this.#node.readUsage();
    const { user, system } = process.threadCpuUsage();
    const { slabs, commits } = this.gateways.counts;
    const natsUs = readCpuSeconds(this.#nats?.pids ?? []) * 1e6;
    return { storeUs: cpu.store * 1e6, gatewayUs: user + system, natsUs, slabs, commits, syncs };
  }
}

async function createDialer(node: TrialNodes, nats?: NatsCluster): Promise<Dialer> {
  const { port, secret, cluster } = node.getPeerAccess();
  const settings: DialSettings = {
    node: OWN_NODE,
    addresses: new Map([[STORE_NODE, `${LOOPBACK}:${port}`]]),
    certificates: await createNodeCertificates(secret, REAL_CLOCK),
    greeting: { cluster, node: String(OWN_NODE) },
    nats: nats && createNatsAccess(nats.urls, OWN_NODE, secret),
    relays: new Map(),
    distantPeers: new Set([STORE_NODE]),
  };
  const { port1, port2 } = new MessageChannel();
  port2.postMessage(settings);
  const dialer = new StoreDialer(port1);
  return {
    usesNats: nats !== undefined,
    dial: () => dialer.dial(STORE_NODE) as Link,
    stop: () => port2.close(),
  };
}
