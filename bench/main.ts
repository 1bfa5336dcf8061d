/** `npm run bench -- <scenario> [options]` runs a benchmark. It starts its own server unless a URL is given. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { compareInSlices, compareWholeRuns, type AgainstOptions } from './compare/against.ts';
import { withLaunch } from '../tests/harness/checkout.ts';
import { runAged, selectRows, type AgedOptions } from './scenarios/aged/aged.ts';
import { SIZES } from './scenarios/aged/history.ts';
import { formatTable } from './scenarios/aged/table.ts';
import { runClone } from './scenarios/clone.ts';
import { runClusterLoops } from './scenarios/cluster-loops.ts';
import { fetchSearchLag, getServerRss, getWebSocketLibrary, runLoads } from './load/fleet.ts';
import { runImportJob } from './scenarios/import-job.ts';
import { checkLibrary, LIBRARIES, withLibrary } from './load/libraries.ts';
import { countDiskFlushes, readSocketLimits } from '../tests/harness/machine.ts';
import { K6_SCRIPTS, runK6 } from './scenarios/k6-scripts.ts';
import { computeMedians } from './compare/medians.ts';
import { runNewKey } from './scenarios/new-key.ts';
import { checkConnections } from './scenarios/node-share-connections.ts';
import { runNodeShare, type NodeShareOptions } from './scenarios/node-share.ts';
import type { BenchOptions, Report, Scenario } from './options.ts';
import { getNatsVersion } from './load/nats-server.ts';
import {
  runAvailability,
  runPrimaryLoad,
  runRegions,
  type AvailabilityOptions,
} from './scenarios/test-programs.ts';
import { NATS_SETUPS } from './load/nats-setups.ts';
import { finishProfiles, prepareProfiles, setRecording } from './load/profiles.ts';
import { SCENARIOS, SEND_LOADS, type SendLoadName } from './scenarios/scenarios.ts';
import { SLICE_SECONDS } from './compare/slices.ts';
import { waitForBalance, startCluster } from './load/local-cluster.ts';
import { COMMUNITY_USERS } from './load/community.ts';
import type { SustainedOptions } from './scenarios/sustained/node.ts';
import { planProcesses } from './scenarios/sustained/plan.ts';
import { getMessageRate, WORKLOAD_NAMES } from './scenarios/sustained/rates.ts';
import { RESTART_SIGNALS } from './scenarios/sustained/restart.ts';
import { runSustained } from './scenarios/sustained/sustained.ts';
import { setUpTls, TLS_KEYS } from './load/tls.ts';
import { runVersus, type VersusOptions } from './scenarios/versus.ts';
import { attachServer, startServer, type ServerUnderLoad } from './load/server-process.ts';

const SECONDS = 15;
const SLICED_TURNS = 20;
const SLICED_WARM = 15;
/**
 * Background tasks that the server runs once a minute only affect tail latency, and only show up in runs that last
 * several minutes.
 */
const RATE_SECONDS = 120;
const TEAM_RATE = 50;
/** These scenarios start their own servers, or need none. */
const STANDALONE: Readonly<Record<string, (options: RunOptions) => Promise<Report>>> = {
  sustained: (options) => withCheckout(options, () => runSustained(options)),
  aged: (options) => withCheckout(options, () => runAged(options)),
  versus: runVersus,
  clone: runClone,
  'import-job': runImportJob,
  'new-key': runNewKey,
  regions: runRegions,
  'node-share': (options) => {
    const problem = checkConnections(options.connections);
    return problem === undefined ? runNodeShare(options) : program.error(problem);
  },
  'primary-load': runPrimaryLoad,
  'cluster-loops': runClusterLoops,
};
const SCENARIO_DEFAULTS: Readonly<Record<string, Partial<BenchOptions>>> = {
  rate: { seconds: RATE_SECONDS },
  'push-rows': { rate: TEAM_RATE },
  team: { rate: TEAM_RATE },
  'node-share': { connections: 35_000, rate: 500, warm: 10, turns: 3 },
  'import-job': { messages: 200_000 },
  'new-key': { messages: 1_000_000 },
};

function withCheckout({ checkout }: RunOptions, run: () => Promise<Report>): Promise<Report> {
  return withLaunch(checkout === undefined ? {} : { root: checkout }, run);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

type RunOptions = NodeShareOptions &
  AvailabilityOptions &
  VersusOptions &
  SustainedOptions &
  AgedOptions &
  AgainstOptions & {
    readonly runs: number;
    readonly profile?: string;
  };

async function run(name: string, options: RunOptions): Promise<void> {
  const flags = options.profile === undefined ? [] : [prepareProfiles(options.profile)];
  const reports: Report[] = [];
  for (let i = 0; i < options.runs; i++) {
    process.stderr.write(`Running ${name} (${i + 1} of ${options.runs}) ...\n`);
    const report = await withLaunch({ flags }, () =>
      withLibrary(options.library?.[0], () => runTurn(name, options, i)),
    );
    reports.push(report);
    // Print individual runs to stderr. The last line of stdout is reserved for the medians.
    if (options.runs > 1) process.stderr.write(`${JSON.stringify(report)}\n`);
  }
  const report = computeMedians(reports) as Report;
  if (name === 'aged') process.stderr.write(formatTable(report));
  else printFields(report);
  const durability = options.centrifugo ? 'none' : 'synced before commit';
  const terms = { durability, tls: options.tls, replicas: options.nodes };
  print(JSON.stringify({ scenario: name, ...terms, options, ...report }));
}

/** Gives each confidence interval its own line. */
function printFields(report: Report, prefix = ''): void {
  for (const [field, value] of Object.entries(report)) {
    const text = JSON.stringify(value) ?? '';
    if (text.includes(':{"ratio":')) printFields(value as Report, `${prefix}${field}.`);
    else process.stderr.write(`${(prefix + field).padEnd(24)} ${text}\n`);
  }
}

function isSendLoad(name: string): name is SendLoadName {
  return Object.hasOwn(SEND_LOADS, name);
}

function hasOtherSide({ against, againstLibrary }: RunOptions): boolean {
  return against !== undefined || againstLibrary !== undefined;
}

function runTurn(name: string, options: RunOptions, turn: number): Promise<Report> {
  if (!hasOtherSide(options)) return runOnce(name, options);
  if (options.slices && isSendLoad(name)) return compareInSlices(name, options);
  return compareWholeRuns(() => runOnce(name, options), options, turn);
}

/** Records the measured period of a send load, or the whole of another scenario. */
function addProfiling(name: string, scenario: Scenario, options: RunOptions): Scenario {
  const { profile, warm, seconds } = options;
  if (profile === undefined) return scenario;
  const onRunning = (isRunning: boolean): void => setRecording(profile, isRunning);
  const record = async (server: ServerUnderLoad): Promise<Report> => {
    if (!isSendLoad(name)) {
      onRunning(true);
      return scenario(server, options);
    }
    const loads = await SEND_LOADS[name](server, options);
    return { ...(await runLoads(server, loads, { warmSeconds: warm, seconds, onRunning })) };
  };
  return async (server) => {
    try {
      return await record(server);
    } finally {
      await finishProfiles(profile);
    }
  };
}

/** Adds the fields that every scenario reports. A field is null if the scenario has stopped the server that it describes. */
async function runScenario(
  scenario: Scenario,
  server: ServerUnderLoad,
  options: RunOptions,
): Promise<Report> {
  checkLibrary(server);
  const webSocketLibrary = getWebSocketLibrary(server);
  const flushesBefore = countDiskFlushes();
  const report = await scenario(server, options);
  return {
    webSocketLibrary,
    diskFlushes: countDiskFlushes() - flushesBefore,
    serverRssMb: Math.round(getServerRss(server) / 1e6) || null,
    searchLagSeconds: await fetchSearchLag(server).catch(() => null),
    ...report,
  };
}

async function runOnce(name: string, options: RunOptions): Promise<Report> {
  const standalone = STANDALONE[name];
  if (standalone !== undefined) return standalone(options);
  const scenario = SCENARIOS[name];
  if (scenario === undefined) program.error(`unknown scenario ${name}: --help lists the scenarios`);
  const server = await prepareServer(name, options);
  try {
    return await runScenario(addProfiling(name, scenario, options), server, options);
  } finally {
    await server.stop();
  }
}

function prepareServer(name: string, { url, nodes, tls }: BenchOptions): Promise<ServerUnderLoad> {
  if (url !== undefined) return attachServer(url);
  // With a single shard, there is only one leader.
  if (name === 'failover') return startCluster({ PARLEY_SHARDS: '1' });
  // Leadership has to move anyway, so there is no need to wait until it is balanced.
  if (name === 'resize') return startCluster({});
  // The mock push service runs on this machine.
  const own = {
    'push-rows': { PARLEY_PUSH_PRIVATE: 'on', PARLEY_RATE_LIMITS: 'off' },
    team: { PARLEY_PUSH_PRIVATE: 'on' },
  };
  const settings = { ...own[name as keyof typeof own], ...(tls ? setUpTls() : {}) };
  return nodes === 1 ? startServer(settings) : startCluster(settings, nodes).then(waitForBalance);
}

function createNumberOption(name: string, fallback: number, doc: string): Option {
  return new Option(`--${name} <n>`, doc).default(fallback).argParser(parseWholeNumber);
}

function createListOption(name: string, all: readonly string[], doc: string): Option {
  return new Option(`--${name} <names...>`, doc).choices(all).default(all, 'all');
}

/** Rejects non-numeric input. Otherwise, the benchmark would not measure anything and would report 0. */
function parseWholeNumber(given: string): number {
  if (!/^\d+$/.test(given)) throw new InvalidArgumentError('It must be a whole number.');
  return Number(given);
}

function parseLinkCounts(given: string): number[] {
  const counts = new Set(given.split(',').map(parseWholeNumber));
  return [...counts].filter((count) => count > 1).sort((a, b) => a - b);
}

function checkVersus({ natsStreams, natsSetups }: RunOptions): void {
  if (natsStreams === 0) program.error('--nats-streams must be at least 1');
  if (!natsSetups.some((setup) => NATS_SETUPS[setup]?.syncsPositions))
    program.error(
      '--nats-setups needs a setup that is as durable as Parley: add batched or unbatched',
    );
  try {
    getNatsVersion();
  } catch (error) {
    program.error((error as Error).message);
  }
}

function checkComparison(name: string, options: RunOptions): void {
  if (name === 'versus') checkVersus(options);
  else if ((options.library?.length ?? 0) > 1)
    program.error('only versus takes several libraries: use --against-library');
  if (options.turns === 0 && (name === 'versus' || isSendLoad(name)))
    program.error('--turns must be at least 1');
  if (
    options.profile !== undefined &&
    !['sustained', 'aged', ...Object.keys(SCENARIOS)].includes(name)
  )
    program.error(`${name} cannot be profiled: remove --profile`);
}

function checkAged({ rows = [] }: RunOptions): void {
  const names = selectRows().map(({ name }) => name);
  for (const text of rows)
    if (selectRows([text]).length === 0)
      program.error(`no row has "${text}" in its name. The rows are:\n${names.join('\n')}`);
}

function checkSustained(options: RunOptions, isGiven: (option: string) => boolean): void {
  if (isGiven('expired') && (options.restart === undefined || options.expired > 100))
    program.error('--expired is a percentage, and needs --restart');
  if (options.workload === 'idle' && isGiven('rate'))
    program.error('idle users send no messages: remove --rate');
  try {
    const processes = isGiven('processes') ? options.processes : 0;
    planProcesses({ ...options, processes }, readSocketLimits());
  } catch (error) {
    program.error((error as Error).message);
  }
}

/** In slices, `--seconds` is another way to give the number of turns. */
function getDefaults(name: string, options: RunOptions, hasSeconds: boolean): Partial<RunOptions> {
  if (name === 'sustained')
    return {
      rate: getMessageRate(options.workload, options.users),
      warm: 10,
      processes: 0,
      ...(options.restart !== undefined && { minutes: 0 }),
    };
  const isCompared = name === 'versus' || (hasOtherSide(options) && isSendLoad(name));
  if (!isCompared || !options.slices) return SCENARIO_DEFAULTS[name] ?? {};
  const turns = hasSeconds ? Math.ceil(options.seconds / SLICE_SECONDS) || 1 : SLICED_TURNS;
  return { warm: SLICED_WARM, turns };
}

function parseCheckout(given: string): string {
  if (['server/main.ts', 'node_modules'].every((name) => existsSync(join(given, name))))
    return resolve(given);
  throw new InvalidArgumentError('It must be a Parley checkout in which "npm run build" has run.');
}

function parseUserCount(given: string): number {
  const users = parseWholeNumber(given);
  if (users > 0 && users % COMMUNITY_USERS === 0) return users;
  throw new InvalidArgumentError(`It must be a positive multiple of ${COMMUNITY_USERS}.`);
}

function parseNodeCount(given: string): number {
  if (!/^[13-9]$/.test(given)) throw new InvalidArgumentError('It must be 1, or 3 to 9.');
  return Number(given);
}

const program: Command = new Command('bench')
  .description('Benchmarks a Parley server and prints the result as one JSON line.')
  .argument(
    '<scenario>',
    [...Object.keys({ ...SCENARIOS, ...STANDALONE }), 'availability', 'k6'].join(', '),
  )
  .argument('[script]', `with k6: ${K6_SCRIPTS.join(', ')}`, 'pairs')
  .option('--url <url>', 'URL of a running server (default: start one)')
  .addOption(
    new Option(
      '--against <folder>',
      'alternate with the server of another checkout, and report ratios',
    )
      .argParser(parseCheckout)
      .conflicts('url'),
  )
  .addOption(
    new Option('--library <names...>', 'WebSocket library of the server; versus accepts both')
      .choices(Object.keys(LIBRARIES))
      .conflicts('url'),
  )
  .addOption(
    new Option(
      '--against-library <name>',
      'alternate with a server that uses this library (default: --library)',
    )
      .choices(Object.keys(LIBRARIES))
      .conflicts('url'),
  )
  .option(
    '--no-slices',
    'compare whole runs on new servers (versus; pairs, rate and group with --against)',
  )
  .addOption(
    new Option('--profile <folder>', 'write a CPU profile of each server thread').conflicts([
      'url',
      'against',
      'againstLibrary',
    ]),
  )
  .addOption(
    new Option('--nodes <n>', 'number of nodes to start: 1, or 3 or more for a cluster')
      .default(1)
      .argParser(parseNodeCount),
  )
  .addOption(
    createNumberOption(
      'seconds',
      SECONDS,
      `measurement duration in seconds (rate: ${RATE_SECONDS})`,
    ),
  )
  .addOption(
    createNumberOption('warm', 4, `warm-up duration in seconds (in slices: ${SLICED_WARM})`),
  )
  .option('--users <n>', 'users online (sustained)', parseUserCount, 14_400)
  .addOption(createNumberOption('minutes', 8, 'minutes of load, or 0 to only connect (sustained)'))
  .addOption(
    new Option('--workload <name>', 'what the users do (sustained)')
      .choices(WORKLOAD_NAMES)
      .default('chat'),
  )
  .option(
    '--edges [n]',
    'connect the users through edges (sustained; default: if the open-file limit requires it)',
    parseWholeNumber,
  )
  .addOption(
    new Option('--relays [n]', 'connect the users through the benchmark’s relays (sustained)')
      .argParser(parseWholeNumber)
      .conflicts(['edges', 'library', 'againstLibrary']),
  )
  .addOption(
    new Option('--centrifugo', 'measure Centrifugo instead of Parley (sustained)').conflicts([
      'against',
      'againstLibrary',
      'checkout',
      'dataset',
      'edges',
      'heapSnapshot',
      'library',
      'profile',
      'relays',
      'restart',
      'saveCosts',
      'tls',
    ]),
  )
  .addOption(
    new Option('--restart <how>', 'finally restart the node under its users (sustained)').choices(
      Object.keys(RESTART_SIGNALS),
    ),
  )
  .addOption(createNumberOption('expired', 0, 'percentage of tokens that have expired (--restart)'))
  .option('--dataset <folder>', 'keep the generated data for later runs (sustained, aged)')
  .addOption(createNumberOption('seed', 1, 'seed of the generated history (aged)'))
  .addOption(createNumberOption('scale', 100, 'percentage of the workspaces’ sizes (aged)'))
  .addOption(createListOption('sizes', Object.keys(SIZES), 'workspaces to measure (aged)'))
  .option('--rows <texts...>', 'measure only the rows with one of these texts in their name (aged)')
  .option('--heap-snapshot <folder>', 'write each gateway thread’s heap at the end (sustained)')
  .addOption(
    new Option(
      '--save-costs <file>',
      'calibrate the capacity model, and create or update this file (sustained)',
    ).conflicts([
      'against',
      'againstLibrary',
      'minutes',
      'rate',
      'tls',
      'profile',
      'heapSnapshot',
      'workload',
      'edges',
      'relays',
      'restart',
      'runs',
    ]),
  )
  .addOption(createNumberOption('pairs', 100, 'pairs of users online'))
  .addOption(createNumberOption('window', 8, 'messages in flight per sender'))
  .addOption(createNumberOption('conversations', 100, 'total conversations across all pairs'))
  .addOption(
    createNumberOption(
      'rate',
      1000,
      `sends per second (rate, versus, failover, resize; push-rows, team: ${TEAM_RATE})`,
    ),
  )
  .addOption(createNumberOption('kills', 20, 'number of times to kill a leader (failover)'))
  .option('--faults <names...>', 'faults to apply (availability; default: all)')
  .option(
    '--checkout <folder>',
    'measure the server and SDK of another checkout (availability, sustained, aged)',
    parseCheckout,
  )
  .option('--drain', 'drain the leader instead of killing it (failover)', false)
  .addOption(createNumberOption('members', 500, 'members online (group, versus)'))
  .addOption(createNumberOption('megabytes', 1000, 'size of the export (import-job)'))
  .addOption(
    createNumberOption(
      'messages',
      100_000,
      'messages to store or import first (resize; import-job: 200,000; new-key: 1,000,000)',
    ),
  )
  .addOption(createNumberOption('channels', 500, 'channels to create (new-key)'))
  .addOption(
    createNumberOption(
      'connections',
      10_000,
      'idle connections (idle, presence; node-share: 35,000, or 0 for none)',
    ),
  )
  .option(
    '--links <list>',
    'numbers of Links, or 0 for none (node-share)',
    parseLinkCounts,
    [16, 1024, 2048],
  )
  .option('--nats', 'alternate direct Links with Links over a NATS server (node-share)', false)
  .option('--tls', 'use TLS; requires openssl', false)
  .addOption(
    new Option('--tls-key <type>', "the certificate's key (sustained); implies --tls")
      .choices(Object.keys(TLS_KEYS))
      .implies({ tls: true }),
  )
  .addOption(
    createNumberOption(
      'beside',
      0,
      'conversations on a second server, measured alternately (spread)',
    ),
  )
  .addOption(
    createNumberOption(
      'turns',
      5,
      `alternating rounds (spread with --beside, node-share; versus and --against in slices: ${SLICED_TURNS})`,
    ),
  )
  .addOption(
    createNumberOption('nats-streams', 4, 'streams in the NATS setups with batches (versus)'),
  )
  .addOption(createNumberOption('nats-warm', 4, 'warm-up for NATS in seconds (versus)'))
  .addOption(createListOption('nats-setups', Object.keys(NATS_SETUPS), 'NATS setups (versus)'))
  .addOption(
    createListOption('loads', ['rate', 'group', 'pairs', 'broker'], 'loads to compare (versus)'),
  )
  .addOption(createNumberOption('processes', 1, 'load generator processes (sustained: as needed)'))
  .addOption(createNumberOption('bytes', 1024, 'message size in bytes'))
  .addOption(
    createNumberOption(
      'runs',
      1,
      'number of runs, each on a new server; the result reports medians',
    ),
  )
  .option('--no-marks', 'do not send delivery receipts')
  .addOption(
    new Option('--transport <name>', 'transport to use (pairs, rate, group)')
      .choices(['websocket', 'poll', 'connect'])
      .default('websocket'),
  )
  .action(async (name: string, script: string, options: RunOptions, command: Command) => {
    const isGiven = (option: string): boolean => command.getOptionValueSource(option) === 'cli';
    checkComparison(name, options);
    if (
      ['aged', 'import-job', 'new-key', 'node-share', 'clone'].includes(name) &&
      ['url', 'nodes', 'tls'].some(isGiven)
    )
      program.error(`${name} starts its own server: remove --url, --nodes and --tls`);
    if (name === 'sustained' && ['url', 'nodes'].some(isGiven))
      program.error('sustained starts its own node: remove --url and --nodes');
    if (name === 'aged') checkAged(options);
    if (name === 'sustained') checkSustained(options, isGiven);
    else if (
      ['workload', 'centrifugo', 'edges', 'relays', 'restart', 'expired', 'tlsKey'].some(isGiven)
    )
      program.error(
        'only sustained takes --workload, --centrifugo, --edges, --relays, --restart, --expired and --tls-key',
      );
    if (name === 'regions' && ['url', 'nodes', 'tls'].some(isGiven))
      program.error('regions starts its own six nodes: remove --url, --nodes and --tls');
    if (name === 'availability' && ['url', 'nodes', 'tls', 'against', 'library'].some(isGiven))
      program.error('availability builds its own hosts: use only --faults, --runs and --checkout');
    if (name !== 'availability' && isGiven('faults'))
      program.error('only availability takes --faults: remove it');
    if (
      isGiven('checkout') &&
      (!['availability', 'sustained', 'aged'].includes(name) || isGiven('against'))
    )
      program.error(
        'only availability, sustained and aged take --checkout, and not with --against: remove it',
      );
    if (name === 'cluster-loops' && ['url', 'against'].some(isGiven))
      program.error(`${name} runs without a server: remove --url and --against`);
    if (['team', 'node-share'].includes(name) && options.rate === 0)
      program.error('--rate must be at least 1');
    if (name === 'k6') process.exitCode = await runK6(script, options, isGiven);
    else if (name === 'availability') process.exitCode = await runAvailability(options);
    else if (['failover', 'resize', 'regions'].includes(name))
      await run(name, { ...options, nodes: 3 });
    else {
      const defaults = Object.entries(getDefaults(name, options, isGiven('seconds'))).filter(
        ([option]) => !isGiven(option),
      );
      await run(name, { ...options, ...Object.fromEntries(defaults) });
    }
  });

await program.parseAsync();
