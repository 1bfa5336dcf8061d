/** `parley capacity`: estimates how many users this machine can serve, or what size of cluster is needed for a given number of users. */
import { accessSync, constants, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, resolve } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { codeOf, ParleyError } from '../core/errors.ts';
import { costsIn, shippedCostsFile } from './capacity/costs.ts';
import { fitCosts } from './capacity/fit.ts';
import { SIZES, USED_SHARE_MAX, USUAL_HABITS, type Habits } from './capacity/habits.ts';
import { SIMULATED_NODES_MAX, planFor, type Question } from './capacity/plan.ts';
import type { TrialPlace } from './capacity/trial-nodes.ts';
import { CONFIG_TABLE } from '../server/config/config-table.ts';
import { processUsing } from '../server/storage/data-directory.ts';
import { bytes, count, exactly, percent, quantity, share } from './amounts.ts';
import { settingsOf, tell, withJson, type JsonOption } from './asking.ts';
import { fittingInWords, planInWords, triedInWords } from './capacity-words.ts';
import { out, say } from './output.ts';

interface Options extends JsonOption, Omit<Habits, 'onlineShare' | 'hasSearch'> {
  readonly users?: number;
  readonly messagesPerDay?: number;
  readonly online: number;
  readonly search: boolean;
  readonly nodes?: number;
  readonly shards?: number;
  readonly replicas: number;
  readonly cores: number;
  readonly memory: number;
  readonly disk?: number;
  readonly connections: number;
  readonly roundTrip: number;
  readonly costs?: string;
  readonly saveCosts?: string;
  readonly directory?: string;
}

const MEASURING = 'Measuring:';
const HABITS = 'Workload:';
const CLUSTER = 'Cluster (with --users):';
const ASSUMED = { usedShareMax: USED_SHARE_MAX, ...SIZES };
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export function capacityCommand(): Command {
  const command = new Command('capacity').description(
    'measure how many users this machine supports, or simulate a cluster with --users',
  );
  withJson(command)
    .option(
      '--users <count>',
      'number of accounts, such as 50k or 2M',
      count({ min: 1, max: 1e10 }),
    )
    .option(
      '--messages-per-day <count>',
      'total messages per day across all users',
      count({ min: 1, max: 1e14 }),
    );
  for (const option of habitOptions()) command.addOption(option.helpGroup(HABITS));
  for (const option of clusterOptions()) command.addOption(option.helpGroup(CLUSTER));
  command
    .optionsGroup(MEASURING)
    .option(
      '--directory <path>',
      'directory on the disk to measure (default: next to the data directory)',
    )
    .option(
      '--save-costs <file>',
      'measure one, two and three nodes on this machine and save the results for --costs',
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
        ({ helpGroupHeading, long }) => helpGroupHeading !== MEASURING && long !== '--json',
        'cannot be used with --save-costs, which measures its own workloads',
      );
      return saveCosts(command, options, options.saveCosts);
    }
    if (isPlan) {
      refuse(
        ({ long }) => long === '--directory',
        'applies to measurements, but --users runs a simulation',
      );
      return plan(command, options);
    }
    refuse(
      ({ helpGroupHeading }) => helpGroupHeading === CLUSTER,
      'requires --users or --messages-per-day: without them, this machine is measured as it is',
    );
    return measure(command, options);
  });
}

function habitOptions(): readonly Option[] {
  const usual = USUAL_HABITS;
  return [
    new Option('--messages-each <n>', 'messages per user per day')
      .argParser(quantity({ min: 0.01, max: 1e6 }))
      .default(usual.messagesEach),
    new Option('--peak <n>', 'ratio of peak load to the daily average')
      .argParser(quantity({ min: 1, max: 1000 }, 'x'))
      .default(usual.peak),
    new Option('--online <share>', 'fraction of users online at peak')
      .argParser(share(0.0001))
      .default(usual.onlineShare, percent(usual.onlineShare)),
    new Option('--group-share <share>', 'fraction of messages sent to groups')
      .argParser(share(0))
      .default(usual.groupShare, percent(usual.groupShare)),
    new Option('--group-members <count>', 'members per group')
      .argParser(count(CONFIG_TABLE.groupMembersMax))
      .default(usual.groupMembers),
    new Option('--marks <n>', 'receipts per message and recipient (2 = delivered and read)')
      .argParser(quantity({ min: 0, max: 2 }))
      .default(usual.marks),
    new Option('--message-bytes <size>', 'message size, for the disk estimate')
      .argParser(bytes({ min: 1, max: 1e6 }))
      .default(usual.messageBytes),
    new Option('--days <count>', 'message retention in days')
      .argParser(count({ min: 1, max: 36_500 }))
      .default(usual.days),
    new Option('--no-search', 'assume that messages are not indexed for search'),
  ];
}

function clusterOptions(): readonly Option[] {
  return [
    new Option(
      '--nodes <count>',
      'number of nodes to simulate (default: the minimum required)',
    ).argParser(count({ min: 1, max: SIMULATED_NODES_MAX })),
    new Option(
      '--shards <count>',
      'number of shards (default: four per node, 16 to 256)',
    ).argParser(shards),
    new Option('--replicas <count>', 'replicas per conversation')
      .argParser(count(CONFIG_TABLE.clusterReplicas))
      .default(CONFIG_TABLE.clusterReplicas.default),
    new Option('--cores <n>', 'CPU cores per node')
      .argParser(quantity({ min: 0.1, max: 1024 }))
      .default(8),
    new Option('--memory <size>', 'memory per node')
      .argParser(bytes({ min: 2e9, max: 1e14 }))
      .default(16e9, '16 GB'),
    new Option('--disk <size>', 'disk size per node (default: as large as required)').argParser(
      bytes({ min: 2e9, max: 1e18 }),
    ),
    new Option('--connections <count>', 'maximum connections per node (PARLEY_CONNECTIONS_MAX)')
      .argParser(count(CONFIG_TABLE.connectionsMax))
      .default(CONFIG_TABLE.connectionsMax.default),
    new Option('--round-trip <ms>', 'round-trip time between nodes')
      .argParser(quantity({ min: 0, max: 1000 }, 'ms'))
      .default(0.5),
    new Option('--costs <file>', 'file from --save-costs (default: built-in measurements)'),
  ];
}

function shards(text: string): number {
  const value = count(CONFIG_TABLE.shards)(text);
  if (Number.isInteger(Math.log2(value))) return value;
  throw new InvalidArgumentError(
    'Must be a power of two, because shards divide 4,096 slots evenly.',
  );
}

function habitsOf(options: Options): Habits {
  const { messagesEach, peak, online, groupShare, groupMembers, marks, messageBytes } = options;
  const mix = { groupShare, groupMembers, marks };
  const kept = { messageBytes, days: options.days, hasSearch: options.search };
  return { messagesEach, peak, onlineShare: online, ...mix, ...kept };
}

function plan(command: Command, options: Options): void {
  const { messagesPerDay, messagesEach, nodes, replicas, costs = shippedCostsFile() } = options;
  const isEachGiven = command.getOptionValueSource('messagesEach') === 'cli';
  if (isEachGiven && options.users !== undefined && messagesPerDay !== undefined)
    command.error(
      'error: --messages-each is derived from --users and --messages-per-day: specify only two of the three',
    );
  const users = options.users ?? Math.ceil((messagesPerDay ?? 0) / messagesEach);
  const each = messagesPerDay === undefined ? messagesEach : messagesPerDay / users;
  const question: Question = {
    users,
    habits: { ...habitsOf(options), messagesEach: each },
    machine: {
      cores: options.cores,
      memoryBytes: options.memory,
      diskBytes: options.disk,
      connectionsMax: options.connections,
      roundTripMs: options.roundTrip,
    },
    replicas,
    nodes,
    shards: options.shards,
    costs: costsIn(textOf(costs), costs),
  };
  const found = planFor(question);
  const inputs = { ...question, assumed: ASSUMED };
  tell(options, { ...found, inputs }, () => out(planInWords(found, question)));
}

async function measure(command: Command, options: Options): Promise<void> {
  const { TRIAL_PEOPLE } = await import('./capacity/trial.ts');
  const { measureMachine } = await import('./capacity/this-machine.ts');
  if (options.groupMembers > TRIAL_PEOPLE)
    command.error(
      `error: --group-members must be at most ${exactly(TRIAL_PEOPLE)} in a measurement; use --users to simulate larger groups`,
    );
  const { connectionsMax, featuresOff } = settingsOf(command);
  const hasSearch = options.search && !featuresOff.includes('search');
  const habits = { ...habitsOf(options), hasSearch };
  const fitting = await inTrialPlace(command, options, (place) => {
    say(`Measuring for up to a minute, using a temporary server in ${place.directory}.`);
    return measureMachine(place, { habits, connectionsMax }, (tried) => say(triedInWords(tried)));
  });
  const inputs = { habits, assumed: ASSUMED };
  tell(options, { ...fitting, inputs }, () => out(fittingInWords(fitting, habits)));
}

async function saveCosts(command: Command, options: Options, file: string): Promise<void> {
  if (!isWritable(dirname(resolve(file))) || (existsSync(file) && !isFileOfCosts(file)))
    throw new ParleyError(
      'BAD_FIELD',
      `cannot save the costs to ${file}: the directory is not writable, or the path is not a regular file`,
    );
  const { calibrate } = await import('./capacity/calibration.ts');
  const runs = await inTrialPlace(command, options, (place) => {
    say(`Measuring for about four minutes, using temporary servers in ${place.directory}.`);
    return calibrate(place, say);
  });
  const saved = { ...fitCosts(runs), ...runs };
  writeFileSync(file, `${JSON.stringify(saved, undefined, 2)}\n`);
  tell(options, saved, () =>
    say(`To use these costs, run: parley capacity --users 1M --costs ${file}`),
  );
}

/** On Ctrl-C, stops the trial servers and removes their directory before the command exits. */
async function inTrialPlace<T>(
  command: Command,
  options: Options,
  work: (place: TrialPlace) => Promise<T>,
): Promise<T> {
  const { dataDir } = settingsOf(command);
  const directory = resolve(options.directory ?? onDiskOf(dataDir));
  if (!isWritable(directory))
    throw new ParleyError('BAD_FIELD', `${directory} is not a writable directory`);
  if (processUsing(dataDir) !== undefined)
    say(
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

/** Returns a directory outside the data directory, on the disk where the data directory is or will be. */
function onDiskOf(dataDir: string): string {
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

function isFileOfCosts(file: string): boolean {
  try {
    const text = readFileSync(file, 'utf8');
    return text === '' || costsIn(text, file) !== undefined;
  } catch {
    return false;
  }
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    const code = codeOf(cause) ?? String(cause);
    throw new ParleyError('BAD_FIELD', `cannot read ${file} (${code})`, {}, { cause });
  }
}
