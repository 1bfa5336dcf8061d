/**
 * `npm run nemesis` runs the full test, which kills real processes 50 times and simulates 20 power cuts under load. Use
 * `--kills`, `--cuts` and `--seed` to override the defaults. The last line of output is JSON, and the exit code
 * indicates the result. With `--nodes 3` or `--nodes 5`, it injects `--faults` cluster faults instead, each of which kills a node,
 * pauses it or wipes its disk. If virtual networks can be created, it also partitions the machines and cuts power to
 * one, two or all of them. Five nodes require those networks, and keep three replicas of each shard.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { REQUIREMENTS } from '../../../tools/test/requirements.ts';
import { ClusterProcess } from '../../harness/cluster-process.ts';
import { listNodeIds } from '../../../core/testing/wide-node-ids.ts';
import { injectFault, waitForCatchUp } from '../../cluster/cluster-faults.ts';
import { LargeClusterServers } from '../../cluster/large-cluster-servers.ts';
import { MachineFaults } from '../../cluster/machine-faults.ts';
import { hasEmptyNetwork, canCreateNetworks } from '../../cluster/machine-network.ts';
import { Machines } from '../../cluster/machines.ts';
import { buildInterposer } from '../power/power-cut.ts';
import {
  cutPower,
  NEMESIS_ENV,
  runNemesis,
  createRandom,
  type NemesisReport,
  type Served,
} from './nemesis-run.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

async function runKills(count: number, seed: number): Promise<NemesisReport> {
  const server = new ServerUnderTest({ env: NEMESIS_ENV });
  const random = createRandom(seed);
  try {
    await server.start();
    const fault = async (): Promise<void> => {
      if (random() < 0.5) await server.kill();
      else await server.killAll();
      await server.start();
    };
    return await runNemesis({ server, faults: count, random, injectFault: fault, log: print });
  } finally {
    await server.remove();
  }
}

async function runPowerCuts(count: number, seed: number): Promise<NemesisReport> {
  const server = new ServerUnderTest({ env: NEMESIS_ENV });
  const random = createRandom(seed);
  try {
    const interposer = buildInterposer(server.dataDir, server.root);
    await server.start(interposer.env);
    const fault = async (): Promise<void> => {
      const { unsynced, lost, torn } = await cutPower(server, interposer, random);
      print(`power cut: ${unsynced} writes not synced, ${lost} lost, ${torn} torn`);
    };
    return await runNemesis({ server, faults: count, random, injectFault: fault, log: print });
  } finally {
    await server.remove();
  }
}

function report(name: string, result: NemesisReport): boolean {
  for (const violation of result.violations)
    print(`${name}: ${violation.promise}: ${violation.text}`);
  for (const what of result.broken) print(`${name}: ${what}`);
  return result.violations.length + result.broken.length + result.unanswered === 0;
}

/**
 * Every message adds to the data that a wiped node has to fetch, so at full speed it would take minutes to recover from
 * each of the later faults.
 */
const CLUSTER_EVERY_MS = 30;
/** At the higher rate, five nodes use up two cores, and a restart takes half a minute. */
const FIVE_NODES_EVERY_MS = 75;
const SAVE_LOGS_MS = 5000;
/** Five nodes on one small machine stall each other for longer than the default election timeout. */
const FIVE_NODES_ENV = { ...NEMESIS_ENV, PARLEY_ELECTION_TIMEOUT_MS: '1000' };

async function runClusterFaults(
  { faults: count, seed, everyMs = CLUSTER_EVERY_MS }: Options,
  signal?: AbortSignal,
): Promise<NemesisReport> {
  const cluster = await ClusterProcess.start(NEMESIS_ENV);
  const random = createRandom(seed);
  const fault = async (): Promise<void> => print(await injectFault(cluster, random));
  try {
    const options = { server: cluster, faults: count, random, injectFault: fault, log: print };
    return await runNemesis({ ...options, signal, everyMs, mayLosePushes: true });
  } finally {
    await cluster.remove();
  }
}

async function runMachineFaults(
  { nodes, faults: count, seed, logs, wide, large, everyMs }: Options,
  signal?: AbortSignal,
): Promise<NemesisReport> {
  const machines = new Machines();
  const servers = large === true ? new LargeClusterServers() : undefined;
  const random = createRandom(seed);
  const faults = new MachineFaults(machines, random);
  const fault = async (served: Served): Promise<void> => print(await faults.inject(served));
  const saveLogs = (): void => {
    if (logs === undefined) return;
    mkdirSync(logs, { recursive: true });
    for (const { id, log } of machines.nodes) writeFileSync(join(logs, `node-${id}.log`), log);
  };
  // A run that hangs and is killed must also leave its logs.
  const saving = setInterval(saveLogs, SAVE_LOGS_MS);
  try {
    await machines.start(
      listNodeIds(nodes, wide),
      nodes === 3 ? NEMESIS_ENV : FIVE_NODES_ENV,
      servers,
    );
    print(`${nodes} nodes have started`);
    await waitForCatchUp(machines, (await machines.waitForPlacement()).flat().length);
    const options = { server: machines, faults: count, random, injectFault: fault, log: print };
    return await runNemesis({
      ...options,
      signal,
      everyMs: everyMs ?? (nodes === 3 ? CLUSTER_EVERY_MS : FIVE_NODES_EVERY_MS),
      mayLosePushes: true,
    });
  } catch (error) {
    for (const { id, server } of machines.nodes) print(`the log of node ${id}:\n${server.log}`);
    throw error;
  } finally {
    await machines.remove();
    await servers?.remove();
    clearInterval(saving);
    saveLogs();
  }
}

interface Options {
  readonly nodes: number;
  readonly faults: number;
  readonly kills: number;
  readonly cuts: number;
  readonly seed: number;
  readonly minutes?: number;
  readonly everyMs?: number;
  readonly wide?: boolean;
  readonly large?: boolean;
  readonly logs?: string;
  readonly gatewayThreads: number;
}

async function main(options: Options): Promise<void> {
  // Every server inherits the environment.
  process.env['PARLEY_GATEWAY_THREADS'] = String(options.gatewayThreads);
  if (options.nodes === 3 || options.nodes === 5) return runClusterNemesis(options);
  if (options.nodes !== 1) throw new TypeError('--nodes must be 1, 3 or 5');
  const killed = await runKills(options.kills, options.seed);
  const cut = await runPowerCuts(options.cuts, options.seed + 1);
  const isGood = [report('kills', killed), report('cuts', cut)].every(Boolean);
  print(
    JSON.stringify({
      seed: options.seed,
      kills: { faults: killed.faults, ...killed.counts },
      cuts: { faults: cut.faults, ...cut.counts },
      good: isGood,
    }),
  );
  process.exitCode = isGood ? 0 : 1;
}

async function runClusterNemesis(options: Options): Promise<void> {
  const { nodes, seed, minutes } = options;
  const hasMachines = REQUIREMENTS['cc']!.isMet() && canCreateNetworks();
  if (hasMachines && !hasEmptyNetwork()) {
    // A Node process cannot switch network namespaces, so restart the run in a new namespace.
    const again = spawnSync('unshare', ['--net', ...process.argv], { stdio: 'inherit' });
    process.exitCode = again.status ?? 1;
    return;
  }
  if (!hasMachines && nodes !== 3)
    throw new TypeError(
      `--nodes ${nodes} needs root, ip and GCC 16: install them, or use --nodes 3`,
    );
  if (!hasMachines && (options.wide === true || options.large === true))
    throw new TypeError('--wide and --large need root, ip and GCC 16: install them');
  if (!hasMachines) print('Skipped partitions and power cuts: they need root, ip and GCC 16.');
  const signal =
    minutes === undefined ? undefined : AbortSignal.timeout(Math.round(minutes * 60_000));
  const result = await (hasMachines ? runMachineFaults : runClusterFaults)(options, signal);
  const isGood = report('cluster', result);
  print(JSON.stringify({ seed, nodes, faults: result.faults, ...result.counts, good: isGood }));
  process.exitCode = isGood ? 0 : 1;
}

const program = new Command('nemesis')
  .option('--nodes <n>', '3 or 5: faults of a cluster, instead of kills and power cuts', Number, 1)
  .option('--faults <n>', 'faults of a cluster', Number, 200)
  .option('--minutes <n>', 'stop injecting cluster faults after this time', Number)
  .option('--every-ms <n>', 'time between the sends of each device in a cluster', Number)
  .option('--logs <directory>', 'save the log of each machine in this directory')
  .option('--wide', 'give the nodes of a cluster sparse 16-bit IDs')
  .option('--large', 'turn on the modes of large clusters; needs nats-server and redis-server')
  .option('--gateway-threads <n>', 'gateway threads of each node', Number, 1)
  .option('--kills <n>', 'kills of real processes', Number, 50)
  .option('--cuts <n>', 'power cuts', Number, 20)
  .option('--seed <n>', 'seed of the choices', Number, 1)
  .action(main);
await program.parseAsync();
