/** Compares connections through an edge with direct connections, in alternating rounds on one server. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { createUsers, type Account } from '../../tests/harness/users/accounts.ts';
import { getNodeArguments } from '../../tests/harness/checkout.ts';
import { round, runLoads, type Measurements } from '../load/fleet.ts';
import type { SendLoad } from '../load/load.ts';
import { computeMedians } from '../compare/medians.ts';
import type { BenchOptions, Report } from '../options.ts';
import { waitForReadyUrl } from '../../tests/harness/ready-line.ts';
import { LOAD_SETTINGS } from '../../tests/harness/settings.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';
import { fetchMetricsPage } from '../../tests/harness/metrics-page.ts';

type BuildLoads = (
  server: ServerUnderLoad,
  users: readonly Account[],
  options: BenchOptions,
) => SendLoad[];

const IDLE_MS = 12_000;
const LOW_LOAD = { window: 0, ratePerSecond: 200 };

export async function runEdge(
  server: ServerUnderLoad,
  options: BenchOptions,
  buildLoads: BuildLoads,
): Promise<Report> {
  const { grpc } = await server.runJsonCommand<{ grpc: string }>(['status']);
  const env = {
    PARLEY_EDGE_UPSTREAMS: `grpc://${grpc}`,
    PARLEY_EDGE_TOKEN: await server.createServiceToken('edge'),
  };
  // The first start fills the compile cache. It also loads Node's type stripper, which an installed package never needs.
  await (await startEdge(env)).stop();
  const { url, stop } = await startEdge(env);
  try {
    const edge = { ...server, url, webSocketUrls: [`${url.replace('http', 'ws')}/v1/ws`] };
    await sleep(IDLE_MS);
    const idleEdgeRssMb = await fetchRssMb(url);
    const all: Measurements[] = [];
    const measure = async (via: ServerUnderLoad, pace = {}): Promise<Measurements> => {
      const users = await createUsers(server.url, `edge${all.length}x`, options.pairs * 2);
      const loads = buildLoads(via, users, options).map((load) => ({ ...load, ...pace }));
      const timing = { warmSeconds: options.warm, seconds: options.seconds };
      const measured = await runLoads(server, loads, timing);
      all.push(measured);
      return measured;
    };
    const alternate = async (compare: typeof compareRates, pace = {}): Promise<unknown> => {
      const turns: Report[] = [];
      for (let turn = 0; turn < options.turns; turn++)
        turns.push(compare(await measure(server, pace), await measure(edge, pace)));
      return computeMedians(turns);
    };
    const sum = (field: 'lost' | 'duplicates' | 'disorder' | 'closed'): number =>
      all.reduce((total, measured) => total + measured[field], 0);
    return {
      idleEdgeRssMb,
      // Latency comes first, because saturation leaves a backlog of background work.
      lowLoadP50Ms: await alternate(compareLatencies, LOW_LOAD),
      sendsPerSecond: await alternate(compareRates),
      loadedEdgeRssMb: await fetchRssMb(url),
      lost: sum('lost'),
      duplicates: sum('duplicates'),
      disorder: sum('disorder'),
      closed: sum('closed'),
    };
  } finally {
    await stop();
  }
}

export function spawnEdge(env: object): ChildProcess {
  return spawn(process.execPath, [...getNodeArguments('tools/parley.ts'), 'start'], {
    env: { ...process.env, ...LOAD_SETTINGS, PARLEY_ROLES: 'edge', ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
}

async function startEdge(env: object): Promise<{ url: string; stop: () => Promise<unknown> }> {
  const child = spawnEdge(env);
  const exited = once(child, 'exit');
  const stop = (): Promise<unknown> => {
    child.kill();
    return exited;
  };
  return { url: await waitForReadyUrl(child), stop };
}

function compareRates(direct: Measurements, edge: Measurements): Report {
  const ratio = round(edge.sendsPerSecond / direct.sendsPerSecond);
  return { direct: direct.sendsPerSecond, edge: edge.sendsPerSecond, ratio };
}

function compareLatencies(direct: Measurements, edge: Measurements): Report {
  return {
    directAck: direct.ackMs.p50,
    addedAck: round(edge.ackMs.p50 - direct.ackMs.p50),
    addedEndToEnd: round(edge.endToEndMs.p50 - direct.endToEndMs.p50),
  };
}

/** Returns the full resident size, including the pages that the edge shares with other Node processes. */
async function fetchRssMb(url: string): Promise<number> {
  const metrics = await fetchMetricsPage(url);
  return Math.round(Number(/^process_resident_memory_bytes (\d+)/m.exec(metrics)?.[1]) / 1e6);
}
