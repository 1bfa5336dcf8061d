/** `parley capacity`: estimates how many users this machine can serve, or what size of cluster is needed for a given number of users. */
import { accessSync, constants, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, resolve } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { getErrorCode, ParleyError } from '../core/errors.ts';
import { parseCosts, getBundledCostsPath, readBundledCosts } from './capacity/costs.ts';
import { fitCosts } from './capacity/fit.ts';
import { getMemoryAssumptions } from './capacity/node-memory.ts';
import {
  SIZES,
  UTILIZATION_MAX,
  DEFAULT_USAGE,
  type UsageProfile,
} from './capacity/usage-profile.ts';
import { DEFAULT_CLUSTER, planCapacity, type PlanRequest } from './capacity/plan.ts';
import type { TrialContext } from './capacity/trial-nodes.ts';
import { CONFIG_TABLE } from '../platform/config/config-table.ts';
import { findOwnerPid } from '../platform/data-directory/data-directory.ts';
import {
  bytesParser,
  countParser,
  formatExact,
  formatPercent,
  quantityParser,
  shareParser,
} from './amounts.ts';
import { loadSettings, printResult, withJson, type JsonOption } from './command-support.ts';
import { formatCapacity, formatCosts, formatPlan, formatTrial } from './capacity-report.ts';
import { printOutput, printMessage } from './output.ts';
import { decodeText, EncodingError } from '../core/decode-text.ts';

interface Options extends JsonOption, Omit<UsageProfile, 'onlineShare' | 'hasSearch'> {
  readonly users?: number;
  readonly messagesPerDay?: number;
  readonly online: number;
  readonly search: boolean;
  readonly nodes?: number;
  readonly nodesPerMachine: number;
  readonly gatewayThreads: number;
  readonly shards?: number;
  readonly replicas: number;
  readonly cores: number;
  readonly memory: number;
  readonly disk?: number;
  readonly connections: number;
  readonly roundTrip: number;
  readonly reconnects: number;
  readonly conversations: number;
  readonly databaseCores: number;
  readonly databaseRows: number;
  readonly pushDevices: number;
  readonly notified: number;
  readonly opened: number;
  readonly webPush: number;
  readonly clientTls: boolean;
  readonly steps: number;
  readonly costs?: string;
  readonly showCosts?: boolean;
  readonly saveCosts?: string;
  readonly directory?: string;
}

const MEASURING = 'Measuring:';
const HABITS = 'Workload:';
const CLUSTER = 'Cluster (with --users):';
const ASSUMED = { usedShareMax: UTILIZATION_MAX, ...SIZES };
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export function capacityCommand(): Command {
  const command = new Command('capacity').description(
    'measure how many users this machine supports, or simulate a cluster with --users',
  );
  withJson(command)
    .option(
      '--users <count>',
      'number of accounts, such as 50k or 2M',
      countParser({ min: 1, max: 1e10 }),
    )
    .option(
      '--messages-per-day <count>',
      'total messages per day across all users',
      countParser({ min: 1, max: 1e14 }),
    );
  for (const option of workloadOptions()) command.addOption(option.helpGroup(HABITS));
  for (const option of clusterOptions()) command.addOption(option.helpGroup(CLUSTER));
  command
    .optionsGroup(MEASURING)
    .option(
      '--directory <path>',
      'directory on the disk to measure (default: next to the data directory)',
    )
    .option(
      '--steps <count>',
      'maximum number of message rates to try',
      countParser({ min: 1, max: 10 }),
      6,
    )
    .option(
      '--save-costs <file>',
      'measure one and three nodes on this machine and save the results for --costs',
    );
  return command.action(async (options: Options) => {
    const isPlan = options.users !== undefined || options.messagesPerDay !== undefined;
    const refuse = (has: (option: Option) => boolean, why: string): void => {
      const given = command.options.find(
        (option) => command.getOptionValueSource(option.attributeName()) === 'cli' && has(option),
      );
      if (given !== undefined) command.error(`error: ${given.long} ${why}`);
    };
    if (options.saveCosts !== undefined) {
      refuse(
        ({ helpGroupHeading, long }) =>
          long === '--steps' || (helpGroupHeading !== MEASURING && long !== '--json'),
        'cannot be used with --save-costs, which measures its own workloads',
      );
      return saveCosts(command, options, options.saveCosts);
    }
    if (isPlan) {
      refuse(
        ({ helpGroupHeading }) => helpGroupHeading === MEASURING,
        'applies to measurements, but --users runs a simulation',
      );
      return planCluster(command, options);
    }
    refuse(
      ({ helpGroupHeading }) => helpGroupHeading === CLUSTER,
      'requires --users or --messages-per-day: without them, this machine is measured as it is',
    );
    return measure(command, options);
  });
}

function workloadOptions(): readonly Option[] {
  const usual = DEFAULT_USAGE;
  return [
    new Option('--messages-each <n>', 'messages per user per day')
      .argParser(quantityParser({ min: 0.01, max: 1e6 }))
      .default(usual.messagesEach),
    new Option('--peak <n>', 'ratio of peak load to the daily average')
      .argParser(quantityParser({ min: 1, max: 1000 }, 'x'))
      .default(usual.peak),
    new Option('--online <percent>', 'percentage of users online at peak')
      .argParser(shareParser(0.0001))
      .default(usual.onlineShare, formatPercent(usual.onlineShare)),
    new Option('--group-share <percent>', 'percentage of messages sent to groups')
      .argParser(shareParser(0))
      .default(usual.groupShare, formatPercent(usual.groupShare)),
    new Option('--group-members <count>', 'members per group')
      .argParser(countParser(CONFIG_TABLE.groupMembersMax))
      .default(usual.groupMembers),
    new Option('--marks <n>', 'receipts per message and recipient (2 = delivered and read)')
      .argParser(quantityParser({ min: 0, max: 2 }))
      .default(usual.marks),
    new Option('--message-bytes <size>', 'message size, for the disk estimate')
      .argParser(bytesParser({ min: 1, max: 1e6 }))
      .default(usual.messageBytes),
    new Option('--days <count>', 'message retention in days')
      .argParser(countParser({ min: 1, max: 36_500 }))
      .default(usual.days),
    new Option('--no-search', 'assume that messages are not indexed for search'),
  ];
}

function clusterOptions(): readonly Option[] {
  return [
    new Option(
      '--nodes <count>',
      'number of nodes to simulate (default: the minimum required)',
    ).argParser(countParser({ min: 1, max: CONFIG_TABLE.shards.max })),
    new Option(
      '--shards <count>',
      'number of shards (default: four per node, rounded up to a power of two, 16 to 4,096)',
    ).argParser(parseShardCount),
    new Option('--replicas <count>', 'replicas per conversation')
      .argParser(countParser(CONFIG_TABLE.clusterReplicas))
      .default(CONFIG_TABLE.clusterReplicas.default),
    new Option('--nodes-per-machine <count>', 'nodes that share each machine of a cluster')
      .argParser(countParser({ min: 1, max: 32 }))
      .default(DEFAULT_CLUSTER.nodesPerMachine),
    new Option('--gateway-threads <count>', 'gateway threads per node (PARLEY_GATEWAY_THREADS)')
      .argParser(countParser(CONFIG_TABLE.gatewayThreads))
      .default(DEFAULT_CLUSTER.gatewayThreads, 'automatic'),
    new Option('--cores <n>', 'CPU cores per machine')
      .argParser(quantityParser({ min: 0.1, max: 1024 }))
      .default(DEFAULT_CLUSTER.machine.cores),
    new Option('--memory <size>', 'memory per machine')
      .argParser(bytesParser({ min: 2e9, max: 1e14 }))
      .default(DEFAULT_CLUSTER.machine.memoryBytes, '16 GB'),
    new Option('--disk <size>', 'disk size per machine (default: as large as required)').argParser(
      bytesParser({ min: 2e9, max: 1e18 }),
    ),
    new Option('--connections <count>', 'maximum connections per node (PARLEY_CONNECTIONS_MAX)')
      .argParser(countParser(CONFIG_TABLE.connectionsMax))
      .default(CONFIG_TABLE.connectionsMax.default),
    new Option('--round-trip <ms>', 'round-trip time between nodes')
      .argParser(quantityParser({ min: 0, max: 1000 }, 'ms'))
      .default(DEFAULT_CLUSTER.machine.roundTripMs),
    new Option('--reconnects <n>', 'reconnects per online user per hour')
      .argParser(quantityParser({ min: 0, max: 3600 }))
      .default(DEFAULT_CLUSTER.reconnectsPerHour),
    new Option('--conversations <count>', 'conversations per user')
      .argParser(countParser({ min: 1, max: 10_000 }))
      .default(DEFAULT_CLUSTER.conversations),
    new Option('--database-cores <n>', 'CPU cores of the PostgreSQL server')
      .argParser(quantityParser({ min: 0.1, max: 1024 }))
      .default(DEFAULT_CLUSTER.databaseCoresMax),
    new Option('--database-rows <count>', 'rows per second that the PostgreSQL server can write')
      .argParser(countParser({ min: 1, max: 1e9 }))
      .default(DEFAULT_CLUSTER.databaseRowsMax),
    new Option('--push-devices <n>', 'devices with push notifications per user')
      .argParser(quantityParser({ min: 0, max: 100 }))
      .default(DEFAULT_CLUSTER.pushDevices),
    new Option('--notified <percent>', 'percentage of recipients who get a push notification')
      .argParser(shareParser(0))
      .default(DEFAULT_CLUSTER.notifiedShare, formatPercent(DEFAULT_CLUSTER.notifiedShare)),
    new Option('--opened <percent>', 'percentage of notified recipients who connect as a result')
      .argParser(shareParser(0))
      .default(DEFAULT_CLUSTER.openedShare, formatPercent(DEFAULT_CLUSTER.openedShare)),
    new Option(
      '--web-push <percent>',
      'percentage of push devices that use Web Push, not APNs or FCM',
    )
      .argParser(shareParser(0))
      .default(DEFAULT_CLUSTER.webPushShare, formatPercent(DEFAULT_CLUSTER.webPushShare)),
    new Option('--no-client-tls', 'assume that a load balancer terminates TLS'),
    new Option('--costs <file>', 'file from --save-costs (default: built-in measurements)'),
    new Option('--show-costs', 'also print the CPU costs that the estimate uses'),
  ];
}

function parseShardCount(text: string): number {
  const value = countParser(CONFIG_TABLE.shards)(text);
  if (Number.isInteger(Math.log2(value))) return value;
  throw new InvalidArgumentError(
    'Must be a power of two, because shards divide 4,096 slots evenly.',
  );
}

function toWorkload(options: Options): UsageProfile {
  const { messagesEach, peak, online, groupShare, groupMembers, marks, messageBytes } = options;
  const mix = { groupShare, groupMembers, marks };
  const kept = { messageBytes, days: options.days, hasSearch: options.search };
  return { messagesEach, peak, onlineShare: online, ...mix, ...kept };
}

function planCluster(command: Command, options: Options): void {
  const { messagesPerDay, messagesEach, nodes, replicas, costs = getBundledCostsPath() } = options;
  const isEachGiven = command.getOptionValueSource('messagesEach') === 'cli';
  if (isEachGiven && options.users !== undefined && messagesPerDay !== undefined)
    command.error(
      'error: --messages-each is derived from --users and --messages-per-day: specify only two of the three',
    );
  const users = options.users ?? Math.ceil((messagesPerDay ?? 0) / messagesEach);
  const each = messagesPerDay === undefined ? messagesEach : messagesPerDay / users;
  const question: PlanRequest = {
    users,
    habits: { ...toWorkload(options), messagesEach: each },
    machine: {
      cores: options.cores,
      memoryBytes: options.memory,
      diskBytes: options.disk,
      connectionsMax: options.connections,
      roundTripMs: options.roundTrip,
    },
    nodesPerMachine: options.nodesPerMachine,
    gatewayThreads: options.gatewayThreads,
    replicas,
    reconnectsPerHour: options.reconnects,
    conversations: options.conversations,
    databaseCoresMax: options.databaseCores,
    databaseRowsMax: options.databaseRows,
    pushDevices: options.pushDevices,
    notifiedShare: options.notified,
    openedShare: options.opened,
    webPushShare: options.webPush,
    hasTls: options.clientTls,
    nodes,
    shards: options.shards,
    costs: parseCosts(readText(costs), costs),
  };
  const found = planCapacity(question);
  const memory = getMemoryAssumptions(question.costs, question.hasTls);
  const inputs = { ...question, assumed: { ...ASSUMED, ...memory } };
  printResult(options, { ...found, inputs }, () => {
    printOutput(formatPlan(found, question));
    if (options.showCosts === true) printOutput(formatCosts(question.costs));
  });
}

async function measure(command: Command, options: Options): Promise<void> {
  const { TRIAL_USERS } = await import('./capacity/trial.ts');
  const { measureMachine } = await import('./capacity/measure-machine.ts');
  if (options.groupMembers > TRIAL_USERS)
    command.error(
      `error: --group-members must be at most ${formatExact(TRIAL_USERS)} in a measurement; use --users to simulate larger groups`,
    );
  const { connectionsMax, featuresOff } = loadSettings(command);
  const hasSearch = options.search && !featuresOff.includes('search');
  const habits = { ...toWorkload(options), hasSearch };
  const fitting = await withTrialDirectory(command, options, (place) => {
    printMessage(`Measuring for up to a minute, using a temporary server in ${place.directory}.`);
    return measureMachine(place, { habits, connectionsMax, stepsMax: options.steps }, (tried) =>
      printMessage(formatTrial(tried)),
    );
  });
  const memory = getMemoryAssumptions(readBundledCosts(), true);
  const inputs = { habits, assumed: { ...ASSUMED, ...memory } };
  printResult(options, { ...fitting, inputs }, () =>
    printOutput(formatCapacity(fitting, habits, memory)),
  );
}

async function saveCosts(command: Command, options: Options, file: string): Promise<void> {
  if (!isWritable(dirname(resolve(file))) || (existsSync(file) && !isCostsFile(file)))
    throw new ParleyError(
      'BAD_FIELD',
      `cannot save the costs to ${file}: the directory is not writable, or the path is not a regular file`,
    );
  const { calibrate } = await import('./capacity/calibration.ts');
  const runs = await withTrialDirectory(command, options, (place) => {
    printMessage(`Measuring for about six minutes, using temporary servers in ${place.directory}.`);
    return calibrate(place, printMessage);
  });
  const saved = { ...fitCosts(runs), ...runs };
  writeFileSync(file, `${JSON.stringify(saved, undefined, 2)}\n`);
  printResult(options, saved, () =>
    printMessage(`To use these costs, run: parley capacity --users 1M --costs ${file}`),
  );
}

/** On Ctrl-C, stops the trial servers and removes their directory before the command exits. */
async function withTrialDirectory<T>(
  command: Command,
  options: Options,
  work: (context: TrialContext) => Promise<T>,
): Promise<T> {
  const { dataDir } = loadSettings(command);
  const directory = resolve(options.directory ?? findTrialDirectory(dataDir));
  if (!isWritable(directory))
    throw new ParleyError('BAD_FIELD', `${directory} is not a writable directory`);
  if (findOwnerPid(dataDir) !== undefined)
    printMessage(
      'A server is running on this machine. Its data is not affected, but it and the measurement will slow each other down.',
    );
  const stopping = new AbortController();
  const stop = (): void =>
    stopping.abort(
      new ParleyError('CANCELED', 'the measurement was interrupted, and its files were removed'),
    );
  for (const signal of STOP_SIGNALS) process.on(signal, stop);
  try {
    return await work({ directory, signal: stopping.signal });
  } finally {
    for (const signal of STOP_SIGNALS) process.off(signal, stop);
  }
}

/** Returns a directory that is outside the data directory but on the same disk. The data directory does not have to exist yet. */
function findTrialDirectory(dataDir: string): string {
  const existing = (path: string): string => (existsSync(path) ? path : existing(dirname(path)));
  const { dev } = statSync(existing(dataDir));
  const found = [existing(dirname(dataDir)), tmpdir()].find(
    (folder) => isWritable(folder) && statSync(folder).dev === dev,
  );
  if (found !== undefined) return found;
  throw new ParleyError(
    'BAD_FIELD',
    `cannot write next to ${dataDir} on the same disk: specify a directory on that disk with --directory`,
  );
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK);
    return statSync(folder).isDirectory();
  } catch {
    return false;
  }
}

function isCostsFile(file: string): boolean {
  try {
    const text = decodeText(readFileSync(file), file);
    return text === '' || parseCosts(text, file) !== undefined;
  } catch {
    return false;
  }
}

function readText(file: string): string {
  try {
    return decodeText(readFileSync(file), file);
  } catch (cause) {
    if (cause instanceof EncodingError) throw cause;
    const code = getErrorCode(cause) ?? String(cause);
    throw new ParleyError('BAD_FIELD', `cannot read ${file} (${code})`, {}, { cause });
  }
}
