/** Starts a node on a copy of the dataset, with its generators, any edges or relays, and a mock push service. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { withOtherSide, type AgainstOptions } from '../../compare/against.ts';
import { getLaunch, withLaunch } from '../../../tests/harness/checkout.ts';
import { getWebSocketLibrary } from '../../load/fleet.ts';
import { checkLibrary } from '../../load/libraries.ts';
import { readSocketLimits } from '../../../tests/harness/machine.ts';
import {
  listenForPushes,
  registerDevices,
  type PushService,
} from '../../../tests/harness/peers/push-service.ts';
import type { ServerUnderLoad } from '../../load/server-process.ts';
import { setUpTls, type TlsKey } from '../../load/tls.ts';
import { Children } from './children.ts';
import { listPushAccounts, prepareDataset, startOnDataset, type Dataset } from './dataset.ts';
import { Generators } from './generators.ts';
import { getProbeFlag, measureHeaps, type Heaps } from './heap-probe.ts';
import { findFreePorts, startEdges, startRelays } from './holders.ts';
import { planProcesses, type Plan, type PlanOptions } from './plan.ts';
import { readRefreshSeconds, type WorkloadName } from './rates.ts';
import { takeSample, type Sample } from './samples.ts';

export const SETTLE_MS = 2000;

export interface SustainedOptions extends AgainstOptions, PlanOptions {
  readonly workload: WorkloadName;
  readonly restart?: 'stop' | 'kill';
  /** The percentage of the tokens that have expired at the restart. */
  readonly expired: number;
  readonly tlsKey?: TlsKey;
  readonly minutes: number;
  readonly centrifugo?: boolean;
  readonly dataset?: string;
  readonly profile?: string;
  readonly heapSnapshot?: string;
}

export interface Run {
  readonly server: ServerUnderLoad;
  readonly generators: Generators;
  readonly holders: Children;
  readonly plan: Plan;
  /** The library that holds the users' sockets. */
  readonly webSocketLibrary: string;
  readonly refreshSeconds: number;
  readonly options: SustainedOptions;
  readonly probeFolder: string;
}

export interface Memory extends Sample {
  readonly heaps: Heaps;
}

let temporaryDataset: string | undefined;

export async function withNode<T>(
  options: SustainedOptions,
  settings: Readonly<Record<string, string>>,
  measure: (run: Run) => Promise<T>,
): Promise<T> {
  const plan = planProcesses(options, readSocketLimits());
  const refreshSeconds = await readRefreshSeconds();
  const folder = options.dataset ?? (temporaryDataset ??= createTemporaryFolder());
  // The other checkout is usually older, and could not open this one's data.
  const dataset = await withLaunch({ flags: [] }, () =>
    withOtherSide(options, () => prepareDataset(folder, options.users)),
  );
  const probeFolder = createTemporaryFolder();
  const flags = [...getLaunch().flags, getProbeFlag(probeFolder)];
  const tls = options.tls ? setUpTls(options.tlsKey) : {};
  const generators = new Generators(plan);
  const holders = new Children(plan.heldBy === 'edges' ? 'edge' : 'relay');
  const holderOptions = { count: plan.holders, children: holders, tls };
  let server: ServerUnderLoad | undefined;
  let pushService: PushService | undefined;
  try {
    const relays =
      plan.heldBy === 'relays'
        ? await startRelays(createTemporaryFolder(), holderOptions)
        : undefined;
    const all = { ...(await choosePorts()), ...settings, ...tls, ...relays?.settings };
    server = await withLaunch({ flags }, () => startOnDataset(folder, all));
    const httpUrl = server.url;
    const endpoints =
      plan.heldBy === 'edges'
        ? await startEdges(server, holderOptions, flags)
        : (relays?.urls ?? server.webSocketUrls).map((webSocketUrl) => ({ httpUrl, webSocketUrl }));
    const holder = { ...server, pid: holders.pids[0] ?? server.pid };
    checkLibrary(holder);
    if (options.minutes > 0 || options.restart !== undefined)
      pushService = await receivePushes(server, dataset, () => generators.countNotification());
    const webSocketLibrary = getWebSocketLibrary(holder);
    const run = { server, generators, holders, plan, webSocketLibrary, refreshSeconds };
    const work = async (): Promise<T> => {
      await generators.prepare(dataset.communities, endpoints);
      await sleep(SETTLE_MS);
      return measure({ ...run, options, probeFolder });
    };
    return await Promise.race([work(), generators.children.failure, holders.failure]);
  } finally {
    await generators.children.stop();
    await holders.stop();
    await server?.stop();
    pushService?.stop();
  }
}

/** A node must keep its ports when it restarts. */
async function choosePorts(): Promise<Record<string, string>> {
  const [http, webSocket, grpc] = await findFreePorts(3);
  return {
    PARLEY_HTTP_PORT: String(http),
    PARLEY_WS_PORT: String(webSocket),
    PARLEY_GRPC_PORT: String(grpc),
  };
}

function createTemporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'parley-bench-sustained-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

async function receivePushes(
  server: ServerUnderLoad,
  { pushPort, communities }: Dataset,
  onPush: () => void,
): Promise<PushService> {
  try {
    return await listenForPushes(onPush, { port: pushPort });
  } catch {
    process.stderr.write(`Port ${pushPort} is in use. Registering the push devices again ...\n`);
    const service = await listenForPushes(onPush);
    await registerDevices(server.url, listPushAccounts(communities), service.url);
    return service;
  }
}

export async function measureMemory(run: Run, label: string): Promise<Memory> {
  const heaps = await measureHeaps(run.probeFolder, label);
  return { ...(await takeSample(run)), heaps };
}
