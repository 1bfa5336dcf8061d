/** Starts a node on a copy of the dataset, with its devices and a mock push service. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { withOtherSide, type AgainstOptions } from '../against.ts';
import { getLaunch, withLaunch } from '../checkout.ts';
import { checkLibrary } from '../libraries.ts';
import { listenForPushes, registerDevices, type PushService } from '../push-service.ts';
import type { ServerUnderLoad } from '../server-process.ts';
import { setUpTls } from '../tls.ts';
import { listPushAccounts, prepareDataset, startOnDataset, type Dataset } from './dataset.ts';
import { getProbeFlag, measureHeaps, type Heaps } from './heap-probe.ts';
import { takeSample, type Sample } from './samples.ts';
import { Workload } from './workload.ts';

export const SETTLE_MS = 2000;

export interface SustainedOptions extends AgainstOptions {
  readonly users: number;
  readonly minutes: number;
  readonly dataset?: string;
  readonly saveCosts?: string;
  readonly profile?: string;
  readonly heapSnapshot?: string;
}

export interface Run {
  readonly server: ServerUnderLoad;
  readonly workload: Workload;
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
  const folder = options.dataset ?? (temporaryDataset ??= createTemporaryFolder());
  // The other checkout is usually older, and could not open this one's data.
  const dataset = await withLaunch({ flags: [] }, () =>
    withOtherSide(options, () => prepareDataset(folder, options.users)),
  );
  const probeFolder = createTemporaryFolder();
  const flags = [...getLaunch().flags, getProbeFlag(probeFolder)];
  const server = await withLaunch({ flags }, () =>
    startOnDataset(folder, { ...settings, ...(options.tls && setUpTls()) }),
  );
  const workload = new Workload(server, dataset.communities);
  let pushService: PushService | undefined;
  try {
    checkLibrary(server);
    if (options.minutes > 0)
      pushService = await receivePushes(server, dataset, () => workload.counts.notifications++);
    await sleep(SETTLE_MS);
    return await measure({ server, workload, options, probeFolder });
  } finally {
    workload.close();
    await server.stop();
    pushService?.stop();
  }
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

export async function measureMemory({ server, probeFolder }: Run, label: string): Promise<Memory> {
  const heaps = await measureHeaps(probeFolder, label);
  return { ...(await takeSample(server)), heaps };
}
