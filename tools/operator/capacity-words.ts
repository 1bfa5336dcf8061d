/** The answers of `parley capacity` for a person: the result, what limits it, and all that it rests on. */
import type { Costs } from '../../server/capacity/costs.ts';
import { SIZES, USED_SHARE_MAX, type Habits } from '../../server/capacity/habits.ts';
import { NODES_MAX, type Limit, type Plan, type Question } from '../../server/capacity/plan.ts';
import type { Fitting, MachineLimit, Tried } from '../../server/capacity/this-machine.ts';
import { HEARTBEAT_MS, PARTS, UNITS } from '../../server/capacity/work.ts';
import { about, exactly, percent, size } from './amounts.ts';
import { counted, table } from './output.ts';

const LIMITS: Readonly<Record<MachineLimit, string>> = {
  gateway: 'the gateway thread, of which a node has one',
  store: 'the store thread, of which a node has one',
  nodes: 'the thread that carries the Links to all other nodes',
  main: 'the main thread, which fills the index of search',
  cores: 'the processor',
  connections: 'the connections of a node (PARLEY_CONNECTIONS_MAX)',
  memory: 'memory',
  routes: 'the routes: each store knows every user who is online',
  disk: 'space on the disk',
  files: 'open files (ulimit -n)',
  delay: 'late messages: a slow disk, or other work on this machine',
  trial: 'the highest rate that was tried',
};
const NOT_COUNTED =
  'Not counted: files, push notifications, signing in, reconnecting, reading history, presence, typing, TLS to clients.';

export function triedInWords(tried: Tried): string {
  const { messagesPerSecond, p99Ms, cores, used, limit } = tried;
  const verdict = used <= 1 ? 'carried' : `too much for ${LIMITS[limit]}`;
  return `${exactly(messagesPerSecond)} messages a second, ${about(cores)} cores, P99 ${about(p99Ms)} ms: ${verdict}`;
}

export function fittingInWords(fitting: Fitting, habits: Habits): string {
  const { users, limit, limits, carried, machine } = fitting;
  return [
    users > 0
      ? `About ${about(users)} people fit on this machine. The limit is ${LIMITS[limit]}.`
      : `No number of people can be promised for this machine. The cause is ${LIMITS[limit]}.`,
    carried === null
      ? 'It carried no rate that was tried with something to spare.'
      : `It carried ${exactly(carried.messagesPerSecond)} messages a second, at the receiver after ${about(carried.p99Ms)} ms (P99).`,
    '',
    table(
      ['PEOPLE', 'AS FAR AS THIS GOES'],
      limits.map((one) => [about(one.users), LIMITS[one.limit]]),
      Infinity,
    ),
    '',
    `Machine: ${machine.name}, ${size(machine.memoryBytes)} of memory, ${size(machine.diskFreeBytes)} free on the disk.`,
    ...assumptions(habits),
  ].join('\n');
}

export function planInWords(
  plan: Plan,
  { users, habits, machine, costs, nodes }: Question,
): string {
  const used = (Object.entries(plan.used) as [Limit, number][])
    .filter(([, share]) => share > 0)
    .toSorted((a, b) => b[1] - a[1]);
  const given = machine.diskBytes === undefined ? '' : `; --disk gives ${size(machine.diskBytes)}`;
  const rows = [
    ['nodes', `${exactly(plan.nodes)}, with ${counted(plan.shards, 'shard')} and ${counted(plan.replicas, 'replica')} of each`],
    ['disks', `${exactly(plan.nodes)} of ${size(plan.diskBytes)}, one for each node: what is needed${given}`],
    ['memory', `${size(plan.memoryBytes)} for each node: what is needed`],
    ['P99', plan.p99Ms === null ? 'none: messages come faster than they are taken' : `${about(plan.p99Ms)} ms from sender to receiver`],
    ['PostgreSQL', `${about(plan.databaseCores)} cores, in one server for all nodes`],
    ['at the peak', `${about(plan.messagesPerSecond)} messages a second, ${about(plan.connections)} connections`],
    ['space for', `${about(plan.usersMax)} users; the limit is ${LIMITS[plan.limit]}`],
  ] as const; // biome-ignore format: a row a line
  return [
    ...verdict(plan, users, nodes === undefined),
    '',
    table(rows[0], rows.slice(1), Infinity),
    '',
    table(
      ['USED', 'OF WHAT MAY BE, ON THE FULLEST NODE'],
      used.map(([limit, share]) => [percent(share), LIMITS[limit]]),
      Infinity,
    ),
    '',
    `Nodes: ${exactly(machine.cores)} cores, ${size(machine.memoryBytes)} of memory, ${exactly(machine.connectionsMax)} connections at most, ${exactly(machine.roundTripMs)} ms to each other and back; all have all roles.`,
    ...assumptions(habits),
    ...costsInWords(costs),
  ].join('\n');
}

function verdict(plan: Plan, users: number, isFound: boolean): readonly string[] {
  const nodes = `${exactly(plan.nodes)} node${plan.nodes === 1 ? '' : 's'}`;
  const lines: string[] = [];
  if (!plan.canBeBuilt)
    lines.push(`${nodes} cannot be one cluster: the numbers of nodes end at ${NODES_MAX}.`);
  else if (plan.fits) lines.push(`${exactly(users)} users fit on ${nodes}.`);
  else if (!isFound) lines.push(`${exactly(users)} users do not fit on ${nodes}.`);
  else
    lines.push(
      `${exactly(users)} users do not fit into one cluster of any size. Of the sizes tried, ${nodes} hold most: ${about(plan.usersMax)}.`,
      'Separate clusters do not talk to each other. This is what all users would ask of that one:',
    );
  if (plan.fits && plan.nodes === 1) lines.push('To survive the loss of a machine, take three.');
  if (plan.leadingNothing > 0)
    lines.push(`${exactly(plan.leadingNothing)} of the nodes lead no shard: there are too few.`);
  if (plan.nodes > 3)
    lines.push('Costs were measured on up to three nodes: the more there are, the less is sure.');
  return lines;
}

function assumptions(habits: Habits): readonly string[] {
  const { messagesEach, peak, onlineShare, groupShare, groupMembers, marks } = habits;
  return [
    'Assumed (--help names the options that change what people do):',
    `- A user writes ${about(messagesEach)} messages a day. At the peak ${exactly(peak)} times the average is written, and ${percent(onlineShare)} of users are online.`,
    `- ${percent(groupShare)} of messages go to groups of ${exactly(groupMembers)}. Every recipient gets each at once, and sends ${exactly(marks)} marks for it.`,
    `- A message has ${exactly(habits.messageBytes)} bytes, is stored with ${SIZES.rowBytes} more, and is kept for ${counted(habits.days, 'day')}. Search is ${habits.hasSearch ? 'on' : 'off'}.`,
    `- A node takes ${size(SIZES.nodeBytes)}, a connection ${size(SIZES.connectionBytes)}, and each user who is online ${size(SIZES.routeBytes)} on every node.`,
    `- Of threads, processor, memory and disk ${percent(USED_SHARE_MAX)} may be used. A cluster has space for the connections of a lost node.`,
    NOT_COUNTED,
  ];
}

function costsInWords(costs: Costs): string[] {
  const { machine, unitUs, searchUs, gatherMs, fullGatherMs, furtherNodeMs, p99Ms } = costs;
  const titles = UNITS.map((unit) => unit.replace(/[A-Z]/, ' $&').toUpperCase());
  const cell = (us: number | undefined): string => (us === undefined ? '-' : about(us));
  const rows = PARTS.map((part) => [
    part,
    ...UNITS.map((unit) => cell(unitUs[part][unit])),
    cell(searchUs[part].seconds),
    cell(searchUs[part].messages),
  ]);
  return [
    '',
    `Costs in µs of processor time each, measured on ${machine.replace(/\p{C}/gu, '')}:`,
    table(['PART', ...titles, 'SEARCH: SHARD', 'MESSAGE'], rows, Infinity),
    'PART: a thread of a node; rest is its other threads, database its share of PostgreSQL.',
    'SECONDS: a second of running idle. TURNS: being woken. SLABS: a batch of records between threads or nodes.',
    'DELIVERIES: a message to one connection. MARKS: delivered or read. COPIES: a message, or a mark, to another replica.',
    'SEARCH: what its index takes for a shard in a second, and for a message.',
    `What comes within ${gatherMs} ms goes together, on a full node within ${fullGatherMs} ms and ${furtherNodeMs} more for each further node, up to ${HEARTBEAT_MS}.`,
    `P99 on one node: ${about(p99Ms.calm)} ms where nothing is busy, ${about(p99Ms.busy)} ms without time to spare, ${about(p99Ms.full)} ms when full. In a cluster twice that.`,
  ];
}
