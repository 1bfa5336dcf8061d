/** The human-readable output of `parley capacity`: the result, the bottleneck, and all the assumptions. */
import { SCALE_SETTINGS } from '../platform/config/scale-settings.ts';
import type { Costs } from './capacity/costs.ts';
import { getMemoryAssumptions, type MemoryAssumptions } from './capacity/node-memory.ts';
import { SIZES, UTILIZATION_MAX, type UsageProfile } from './capacity/usage-profile.ts';
import { NODES_MAX, type Limit, type Plan, type PlanRequest } from './capacity/plan.ts';
import type { MachineCapacity, MachineLimit, StepResult } from './capacity/measure-machine.ts';
import { SIMULATED_NODES_MAX } from './capacity/simulated-counts.ts';
import { HEARTBEAT_MS, PARTS, UNITS, WATCHERS, sumBy } from './capacity/work.ts';
import { formatApproximate, formatExact, formatPercent, formatSize } from './amounts.ts';
import { pluralize, formatTable } from './output.ts';

/** The most that a run has held within 100 ms: the first sentence of docs/operate/sizing.md. It had one gateway thread. */
const MEASURED = { connections: 50_000, messagesPerSecond: 75 } as const;
const MEASURED_LINE = `Measured: one node on two cores held ${formatExact(MEASURED.connections)} online users at ${formatExact(MEASURED.messagesPerSecond)} messages per second, with a P99 delivery latency below 100 ms (docs/operate/sizing.md).`;

const LIMITS: Readonly<Record<MachineLimit, string>> = {
  gateway: 'the gateway threads (PARLEY_GATEWAY_THREADS)',
  store: 'the store thread (one per node)',
  nodes: 'the thread that handles Links to other nodes',
  main: 'the main thread, which refreshes tokens, builds the search index and, without push threads, sends notifications',
  push: 'the push threads (PARLEY_PUSH_THREADS)',
  cores: 'the CPU',
  connections: 'connections per node (PARLEY_CONNECTIONS_MAX)',
  memory: 'memory',
  routes: 'memory for routes to online users',
  database: 'the CPU of the PostgreSQL server (--database-cores)',
  rows: 'row writes in PostgreSQL (--database-rows)',
  disk: 'disk space',
  files: 'open files (ulimit -n)',
  delay: 'message latency (a slow disk, or other load on this machine)',
  trial: 'the highest rate tested',
};
/** Connections to PostgreSQL. The limit is a rule of thumb. */
const [NODE_CONNECTIONS, UNPOOLED_CONNECTIONS_MAX] = [40, 1000];
const NOT_COUNTED =
  'Not included: files, sign-ins, account changes, history reads, OpenSearch machines.';

export function formatTrial(tried: StepResult): string {
  const { messagesPerSecond, p99Ms, cores, used, limit } = tried;
  const verdict = used <= 1 ? 'sustained' : `limited by ${LIMITS[limit]}`;
  return `${formatExact(messagesPerSecond)} messages per second, ${formatApproximate(cores)} cores, P99 ${formatApproximate(p99Ms)} ms: ${verdict}`;
}

export function formatCapacity(
  fitting: MachineCapacity,
  habits: UsageProfile,
  memory: MemoryAssumptions,
): string {
  const { users, limit, limits, carried: sustained, machine } = fitting;
  return [
    MEASURED_LINE,
    '',
    sustained === null
      ? 'This machine did not sustain any tested rate with enough headroom.'
      : `This machine sustained ${formatExact(sustained.messagesPerSecond)} messages per second with a P99 delivery latency of ${formatApproximate(sustained.p99Ms)} ms.`,
    users > 0
      ? `An estimated ${formatApproximate(users)} users fit on it. The limit is ${LIMITS[limit]}.`
      : `Cannot estimate how many users fit on it. The cause is ${LIMITS[limit]}.`,
    '',
    formatTable(
      ['USERS', 'LIMITED BY'],
      limits.map((one) => [formatApproximate(one.users), LIMITS[one.limit]]),
      Infinity,
    ),
    '',
    `Machine: ${machine.name}, ${formatSize(machine.memoryBytes)} of memory, ${formatSize(machine.diskFreeBytes)} of free disk space.`,
    ...formatAssumptions(habits, memory),
    'This is an upper bound, from a few busy senders. To include idle users, reconnects, presence, typing, client TLS and push notifications, run: parley capacity --users <count> --nodes 1',
  ].join('\n');
}

export function formatPlan(plan: Plan, request: PlanRequest): string {
  const { users, habits, machine, nodes, pushDevices, notifiedShare } = request;
  const used = (Object.entries(plan.used) as [Limit, number][])
    .filter(([, share]) => share > 0)
    .toSorted((a, b) => b[1] - a[1]);
  const given =
    machine.diskBytes === undefined
      ? ''
      : `; --disk specifies ${formatSize(machine.diskBytes)} per machine`;
  const rows = [
    ['nodes', `${formatExact(plan.nodes)}, with ${pluralize(plan.shards, 'shard')} and ${pluralize(plan.replicas, 'replica')} of each`],
    ['machines', `${formatExact(plan.machines)}, with ${pluralize(Math.min(plan.nodes, request.nodesPerMachine), 'node')} each and ${pluralize(plan.gatewayThreads, 'gateway thread')} per node`],
    ['disks', `${formatSize(plan.diskBytes)} required per node${given}`],
    ['memory', `${formatSize(plan.memoryBytes)} required per node`],
    ['P99', plan.p99Ms === null ? 'unbounded: messages arrive faster than they are processed' : `${formatApproximate(plan.p99Ms)} ms or more from sender to receiver; garbage collection and disk stalls are not modeled`],
    ['PostgreSQL', `${formatApproximate(plan.databaseCores)} cores, on one server shared by all nodes`],
    ['other machines', formatServiceMachines(plan, request)],
    ['peak load', `${formatApproximate(plan.messagesPerSecond)} messages per second, ${formatApproximate(plan.connections)} connections, ${formatApproximate(plan.reconnectsPerSecond)} reconnects per second`],
    ['capacity', `${formatApproximate(plan.usersMax)} users; the limit is ${LIMITS[plan.limit]}`],
  ] as const; // biome-ignore format: one row per line
  return [
    MEASURED_LINE,
    'The figures below are modeled. They show where CPU time or memory runs out, and do not promise that latency.',
    '',
    ...formatVerdict(plan, users, nodes === undefined),
    '',
    formatTable(rows[0], rows.slice(1), Infinity),
    '',
    formatTable(
      ['USED', 'RESOURCE (SHARE OF ITS LIMIT ON THE BUSIEST NODE)'],
      used.map(([limit, share]) => [formatPercent(share), LIMITS[limit]]),
      Infinity,
    ),
    '',
    ...formatSettings(plan),
    '',
    `Machines: ${formatExact(machine.cores)} cores, ${formatSize(machine.memoryBytes)} of memory, up to ${formatExact(machine.connectionsMax)} connections per node, ${formatExact(machine.roundTripMs)} ms round trip between nodes; every node has all roles${request.hasTls ? ' and terminates TLS' : ''}.`,
    `Connects: each user has ${pluralize(request.conversations, 'conversation')}, watches the presence of ${formatExact(WATCHERS)} others, and makes the web client's calls.`,
    `Push: ${pluralize(pushDevices, 'device')} per user, ${formatPercent(request.webPushShare)} with Web Push; ${formatPercent(notifiedShare)} of recipients get a notification, and ${formatPercent(request.openedShare)} of those then connect.`,
    ...formatAssumptions(habits, getMemoryAssumptions(request.costs, request.hasTls)),
  ].join('\n');
}

function formatServiceMachines({ serviceMachines }: Plan, request: PlanRequest): string {
  const { postgres, standbys, redis, nats } = serviceMachines;
  const size = `${formatExact(request.databaseCoresMax)} cores`;
  const counts = [
    [postgres, `the PostgreSQL primary (${size})`],
    [standbys, `standbys (${size} each)`],
    [redis, 'Redis'],
    [nats, 'NATS'],
  ] as const;
  const used = counts.filter(([count]) => count > 0);
  return used.map(([count, name]) => `${formatExact(count)} for ${name}`).join(', ') || 'none';
}

function formatSettings({ settings, fits }: Plan): readonly string[] {
  if (settings.length === 0)
    return [
      `Settings: ${fits ? 'the defaults suit this size' : 'this estimate assumes the defaults'}.`,
    ];
  return [
    `Settings ${fits ? 'for this size' : 'that this estimate assumes'} (see docs/operate/large-clusters.md):`,
    ...settings.map((line) => `  ${line}`),
    ...Object.values(SCALE_SETTINGS)
      .filter((step) => step.settings.every((line) => settings.includes(line)))
      .flatMap(({ risk }) => risk ?? []),
  ];
}

function formatVerdict(plan: Plan, users: number, isFound: boolean): readonly string[] {
  const nodes = `${formatExact(plan.nodes)} node${plan.nodes === 1 ? '' : 's'}`;
  const lines: string[] = [];
  if (!plan.canBeBuilt)
    lines.push(
      `${nodes} may not form one cluster: its map is only known to hold ${formatExact(NODES_MAX)}.`,
    );
  else if (plan.fits && !plan.isSimulated && isFound)
    lines.push(`${formatExact(users)} users need an estimated ${nodes}.`);
  else if (plan.fits && !plan.isSimulated)
    lines.push(`It is unknown whether ${formatExact(users)} users fit on ${nodes}.`);
  else if (plan.fits) lines.push(`${formatExact(users)} users fit on ${nodes}.`);
  else if (!isFound)
    lines.push(
      `${formatExact(users)} users do not fit on ${nodes}.`,
      'To find the number of nodes that you need, omit --nodes.',
    );
  else
    lines.push(
      `${formatExact(users)} users do not fit into one cluster of up to ${formatExact(NODES_MAX)} nodes. Of the sizes tested, ${nodes} support the most users: ${formatApproximate(plan.usersMax)}.`,
      'Separate clusters cannot communicate with each other. The figures below assume that all users are on that cluster.',
    );
  if (plan.fits && plan.machines < 3)
    lines.push('To survive the loss of a machine, use three machines.');
  const threadConnections = plan.connections / plan.nodes / plan.gatewayThreads;
  if (plan.fits && threadConnections > MEASURED.connections)
    lines.push(
      `Each gateway thread holds ${formatApproximate(threadConnections)} connections. Above ${formatExact(MEASURED.connections)}, garbage collection may raise the P99 past 100 ms, so run a load test, or add nodes or gateway threads.`,
    );
  if (
    plan.nodes > 1 &&
    (plan.fits || !isFound) &&
    ['store', 'gateway', 'main'].includes(plan.limit) &&
    plan.used.cores < plan.used[plan.limit] / 2
  )
    lines.push(
      'A thread reaches its limit before the CPU does. To use more cores, raise --nodes-per-machine.',
    );
  if (plan.nodes * NODE_CONNECTIONS > UNPOOLED_CONNECTIONS_MAX)
    lines.push(
      `Each node opens up to ${NODE_CONNECTIONS} PostgreSQL connections, so run PgBouncer.`,
    );
  if (plan.leadingNothing > 0)
    lines.push(
      `${formatExact(plan.leadingNothing)} of the nodes lead no shard, because there are too few shards.`,
    );
  if (!plan.isSimulated)
    lines.push(
      `This size was not simulated. The figures are extrapolated from ${SIMULATED_NODES_MAX} nodes.`,
    );
  if (plan.nodes > 3)
    lines.push(
      'Costs were measured on up to three nodes, so estimates for larger clusters are less reliable.',
    );
  return lines;
}

function formatAssumptions(habits: UsageProfile, memory: MemoryAssumptions): readonly string[] {
  const { messagesEach, peak, onlineShare, groupShare, groupMembers, marks } = habits;
  return [
    'Assumptions (see --help for the workload options):',
    `- Each user sends ${formatApproximate(messagesEach)} messages per day. Peak load is ${formatExact(peak)} times the average, with ${formatPercent(onlineShare)} of users online.`,
    `- ${formatPercent(groupShare)} of messages go to groups of ${formatExact(groupMembers)}. Every recipient receives each message immediately and sends ${formatExact(marks)} receipts for it.`,
    `- Each message is ${formatExact(habits.messageBytes)} bytes plus ${SIZES.rowBytes} bytes of storage overhead, and is kept for ${pluralize(habits.days, 'day')}. Search is ${habits.hasSearch ? 'on' : 'off'}.`,
    `- Memory use is ${formatSize(memory.nodeBytes)} per node with headroom, ${formatSize(memory.connectionBytes)} per connection, and ${formatSize(SIZES.routeBytes)} per route to an online user.`,
    `- Threads, CPU, memory and disk may be used up to ${formatPercent(UTILIZATION_MAX)}. A cluster reserves capacity for the connections of one failed machine.`,
    NOT_COUNTED,
  ];
}

function formatUserCosts({ users: { machine, us, tlsUs } }: Costs): readonly string[] {
  const format = (unit: keyof typeof us.gateway): string =>
    formatApproximate(sumBy(PARTS, (part) => us[part][unit]));
  return [
    `Distinct users, measured on ${machine.replace(/\p{C}/gu, '')}, add ${format('connection')} per connection and second, ${format('message')} per typed message, and ${format('marker')} for each of its receipts.`,
    `Client TLS adds ${formatApproximate(tlsUs.handshake)} per connect and ${formatApproximate(tlsUs.frame)} per frame.`,
  ];
}

export function formatCosts(costs: Costs): string {
  const { machine, unitUs, searchUs, sessionUs, gatherMs, fullGatherMs, furtherNodeMs, p99Ms } =
    costs;
  const titles = UNITS.map((unit) => unit.replace(/[A-Z]/, ' $&').toUpperCase());
  const cell = (us: number | undefined): string => (us === undefined ? '-' : formatApproximate(us));
  const rows = PARTS.map((part) => [
    part,
    ...UNITS.map((unit) => cell(unitUs[part][unit])),
    cell(searchUs[part].seconds),
    cell(searchUs[part].messages),
    cell(sessionUs.reconnect[part]),
    cell(sessionUs.refresh[part]),
    cell(costs.push.skipped.us[part]),
    cell(costs.push.sent.us[part]),
  ]);
  return [
    '',
    `Costs in µs of CPU time per unit, measured on ${machine.replace(/\p{C}/gu, '')}:`,
    formatTable(
      [
        'PART',
        ...titles,
        'SEARCH: SHARD',
        'MESSAGE',
        'RECONNECT',
        'REFRESH',
        'PUSH: SKIPPED',
        'SENT',
      ],
      rows,
      Infinity,
    ),
    'PART: a thread of a node; "rest" is its other threads, and "database" is its share of PostgreSQL.',
    'SECONDS: one idle second. TURNS: one wakeup. SLABS: one batch of records between threads or nodes.',
    'DELIVERIES: one message to one connection. MARKS: one delivery or read receipt. COPIES: one message or receipt sent to another replica.',
    'CALLS: one gRPC call between nodes. SEARCH: indexing cost per shard per second, and per message.',
    `PUSH: one message for one device. PostgreSQL writes ${costs.push.skipped.rows} rows if the notification is skipped, and ${costs.push.sent.rows} if it is sent.`,
    ...formatUserCosts(costs),
    `The batching window is ${gatherMs} ms. On a saturated node it is ${fullGatherMs} ms, plus ${furtherNodeMs} ms per additional node, up to ${HEARTBEAT_MS} ms.`,
    `P99 on one node: ${formatApproximate(p99Ms.calm)} ms under light load, ${formatApproximate(p99Ms.busy)} ms with no headroom, ${formatApproximate(p99Ms.full)} ms when saturated. Double these values for a cluster.`,
  ].join('\n');
}
