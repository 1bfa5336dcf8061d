/**
 * `npm run nemesis` runs the full test, which kills real processes 50 times and simulates 20 power cuts under load. Use
 * `--kills`, `--cuts` and `--seed` to override the defaults. The last line of output is JSON, and the exit code
 * indicates the result. With `--nodes 3`, it injects `--faults` cluster faults instead, each of which kills a node,
 * pauses it or wipes its disk. If virtual networks can be created, it also partitions the machines and cuts power to
 * one, two or all of them.
 */
import { spawnSync } from 'node:child_process';
import { Command } from 'commander';
import { ClusterProcess } from '../../bench/cluster-process.ts';
import { injectFault } from '../cluster/cluster-faults.ts';
import { MachineFaults } from '../cluster/machine-faults.ts';
import { hasEmptyNetwork, canCreateNetworks } from '../cluster/machine-network.ts';
import { Machines } from '../cluster/machines.ts';
import { buildInterposer, findCompiler } from './power-cut.ts';
import {
  cutPower,
  NEMESIS_ENV,
  runNemesis,
  createRandom,
  type NemesisReport,
} from './nemesis-run.ts';
import { ServerUnderTest } from './server-under-test.ts';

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

async function runClusterFaults(count: number, seed: number): Promise<NemesisReport> {
  const cluster = await ClusterProcess.start(NEMESIS_ENV);
  const random = createRandom(seed);
  const fault = async (): Promise<void> => print(await injectFault(cluster, random));
  try {
    const options = { server: cluster, faults: count, random, injectFault: fault, log: print };
    return await runNemesis({ ...options, everyMs: CLUSTER_EVERY_MS, mayLosePushes: true });
  } finally {
    await cluster.remove();
  }
}

async function runMachineFaults(count: number, seed: number): Promise<NemesisReport> {
  const machines = new Machines();
  const random = createRandom(seed);
  const faults = new MachineFaults(machines, random);
  const fault = async (served: () => Promise<void>): Promise<void> =>
    print(await faults.inject(served));
  try {
    await machines.start(NEMESIS_ENV);
    const options = { server: machines, faults: count, random, injectFault: fault, log: print };
    return await runNemesis({ ...options, everyMs: CLUSTER_EVERY_MS, mayLosePushes: true });
  } catch (error) {
    for (const { id, server } of machines.nodes) print(`the log of node ${id}:\n${server.log}`);
    throw error;
  } finally {
    await machines.remove();
  }
}

interface Options {
  readonly nodes: number;
  readonly faults: number;
  readonly kills: number;
  readonly cuts: number;
  readonly seed: number;
}

async function main(options: Options): Promise<void> {
  if (options.nodes === 3) return runClusterNemesis(options);
  if (options.nodes !== 1) throw new TypeError('--nodes is 1 or 3');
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

async function runClusterNemesis({ faults, seed }: Options): Promise<void> {
  const hasMachines = findCompiler() !== undefined && canCreateNetworks();
  if (hasMachines && !hasEmptyNetwork()) {
    // A Node process cannot switch network namespaces, so restart the run in a new namespace.
    const again = spawnSync('unshare', ['--net', ...process.argv], { stdio: 'inherit' });
    process.exitCode = again.status ?? 1;
    return;
  }
  if (!hasMachines)
    print('Skipped partitions and power cuts: they need root, ip and a C compiler.');
  const result = await (hasMachines ? runMachineFaults : runClusterFaults)(faults, seed);
  const isGood = report('cluster', result);
  print(JSON.stringify({ seed, nodes: 3, faults: result.faults, ...result.counts, good: isGood }));
  process.exitCode = isGood ? 0 : 1;
}

const program = new Command('nemesis')
  .option('--nodes <n>', '3: faults of a cluster, instead of kills and power cuts', Number, 1)
  .option('--faults <n>', 'faults of a cluster', Number, 200)
  .option('--kills <n>', 'kills of real processes', Number, 50)
  .option('--cuts <n>', 'power cuts', Number, 20)
  .option('--seed <n>', 'seed of the choices', Number, 1)
  .action(main);
await program.parseAsync();
