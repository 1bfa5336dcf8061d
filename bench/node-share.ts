/**
 * `node-share`: one real node carries its share of a large cluster. Its store receives the same messages over one Link
 * and over many, and the cost of a slab is the extra CPU time divided by the extra slabs.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { MessageChannel } from 'node:worker_threads';
import type { TrialNodes } from '../cli/capacity/trial-nodes.ts';
import { createNodeCertificates } from '../cluster/links/node-certificates.ts';
import { StoreDialer, type DialSettings } from '../cluster/links/store-dialer.ts';
import { LOOPBACK } from '../cluster/local/node-ports.ts';
import type { Link } from '../core/link.ts';
import { REAL_CLOCK } from '../platform/system/real-time.ts';
import { round } from './fleet.ts';
import { computeMedians } from './medians.ts';
import { measureConnections } from './node-share-connections.ts';
import { ShareGateways } from './node-share-gateways.ts';
import {
  SETTLE_MS,
  fetchResidentBytes,
  measureAboveIdle,
  sendBursts,
  withNode,
} from './node-share-load.ts';
import type { BenchOptions, Report } from './options.ts';

export interface NodeShareOptions extends BenchOptions {
  /** In ascending order. */
  readonly links: readonly number[];
}

const STORE_NODE = 1;
const OWN_NODE = 2;
const WARM_LINKS = 64;
const WARM_RATE = 2000;

export async function runNodeShare(options: NodeShareOptions): Promise<Report> {
  const { links, connections } = options;
  return {
    ...(links.length > 0 && (await withNode((node) => measureLinks(node, options)))),
    ...(connections > 0 && {
      gateway: await withNode((node) => measureConnections(node, options)),
    }),
  };
}

async function measureLinks(node: TrialNodes, options: NodeShareOptions): Promise<Report> {
  const gateways = new ShareGateways();
  const send = (): void => gateways.send();
  const read = async () => {
    const { cpu, syncs } = await node.readUsage();
    const { user, system } = process.threadCpuUsage();
    const { slabs, commits } = gateways.counts;
    return { storeUs: cpu.store * 1e6, gatewayUs: user + system, slabs, commits, syncs };
  };
  const resident: number[] = [];
  const measure = async (links: number, dial: () => Link) => {
    await gateways.grow(links, dial);
    await sleep(2 * SETTLE_MS);
    const costs = await measureAboveIdle(options, read, send);
    resident.push(await fetchResidentBytes(node));
    return costs;
  };
  const runTurn = async (dial: () => Link): Promise<Report> => {
    gateways.close();
    const one = await measure(1, dial);
    const turn: Record<number, Report> = { 1: one };
    for (const links of options.links) {
      const many = await measure(links, dial);
      const extra = (name: keyof typeof one.perMessage): number =>
        many.perMessage[name] - one.perMessage[name];
      turn[links] = {
        ...many,
        storeSlabUs: round(extra('storeUs') / extra('slabs')),
        gatewaySlabUs: round(extra('gatewayUs') / extra('slabs')),
      };
    }
    process.stderr.write(`${JSON.stringify(turn)}\n`);
    return turn;
  };
  try {
    const dial = await createDialer(node);
    await gateways.grow(WARM_LINKS, dial);
    await sleep(SETTLE_MS);
    await sendBursts({ rate: WARM_RATE, seconds: options.warm }, send);
    const turns: Report[] = [];
    while (turns.length < options.turns) turns.push({ direct: await runTurn(dial) });
    // Only the first turn shows the memory, because later turns reuse it.
    const addedBytes = (resident[options.links.length] ?? 0) - (resident[0] ?? 0);
    return {
      ...(computeMedians(turns) as Report),
      bytesPerLink: Math.round(addedBytes / (Math.max(...options.links) - 1)),
      failures: gateways.counts.failures,
    };
  } finally {
    gateways.close();
  }
}

async function createDialer(node: TrialNodes): Promise<() => Link> {
  const { port, secret, cluster } = node.getPeerAccess();
  const settings: DialSettings = {
    node: OWN_NODE,
    addresses: new Map([[STORE_NODE, `${LOOPBACK}:${port}`]]),
    certificates: await createNodeCertificates(secret, REAL_CLOCK),
    greeting: { cluster, node: String(OWN_NODE) },
    relays: new Map(),
    distantPeers: new Set([STORE_NODE]),
  };
  const { port1, port2 } = new MessageChannel();
  port2.postMessage(settings);
  const dialer = new StoreDialer(port1);
  return () => dialer.dial(STORE_NODE) as Link;
}
