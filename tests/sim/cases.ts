/**
 * Named fault cases with availability targets, run by `npm run sim -- --case NAME`. Each case injects one fault into a
 * busy cluster on a local network and measures what users experience. It then heals the cluster and runs the usual
 * safety checks.
 */
import { encodeId, getSlot, type ReplicaId } from '../../core/ids.ts';
import { CaseWorld, findPercentileMs, type Operation } from './case-world.ts';
import type { VirtualNode } from './virtual-node.ts';
import { asList, asObject, asString, asStrings } from './wire.ts';

interface Figure {
  readonly name: string;
  readonly value: number;
  /** The target. Absent if the figure is only informational. */
  readonly max?: number;
  /** A lower value means that the fault had no effect, so the other figures prove nothing. */
  readonly min?: number;
}

interface CaseResult {
  readonly figures: readonly Figure[];
  readonly violations: readonly string[];
}

interface FaultCase {
  readonly nodes: number;
  readonly shards: number;
  readonly linkWindowBytes?: number;
  run(world: CaseWorld): Promise<readonly Figure[]>;
}

/** Time for failure detection, elections and reconnects. */
const FAILOVER_MS = 5000;

type CaseName =
  | 'leader-transfer'
  | 'node-dead'
  | 'node-silent'
  | 'two-of-five-dead'
  | 'nodes-slow'
  | 'link-cut'
  | 'link-reconnect'
  | 'link-full';

const CASES: Readonly<Record<CaseName, FaultCase>> = {
  'leader-transfer': { nodes: 3, shards: 16, run: transferLeaders },
  'node-dead': { nodes: 3, shards: 4, run: (world) => loseNode(world, 'kill', 300_000) },
  'node-silent': { nodes: 5, shards: 8, run: (world) => loseNode(world, 'silent', 20_000) },
  'two-of-five-dead': { nodes: 5, shards: 16, run: loseTwoNodes },
  'nodes-slow': { nodes: 3, shards: 4, run: slowDownNodes },
  'link-cut': { nodes: 3, shards: 16, run: cutLink },
  'link-reconnect': { nodes: 3, shards: 4, run: (world) => disturbLinks(world, 'cut') },
  'link-full': {
    nodes: 3,
    shards: 4,
    linkWindowBytes: 2048,
    run: (world) => disturbLinks(world, 'stall'),
  },
};

export const CASE_NAMES = Object.keys(CASES) as readonly CaseName[];

export async function runCase(
  name: CaseName,
  seed: number,
  trace?: (line: string) => void,
): Promise<CaseResult> {
  const { run, ...size } = CASES[name];
  const world = new CaseWorld({ ...size, seed, trace });
  await world.start();
  const figures = await run(world);
  return { figures, violations: await world.finish() };
}

export function isMissed({ value, min = -Infinity, max = Infinity }: Figure): boolean {
  return value < min || value > max;
}

export function formatFigure(figure: Figure): string {
  const { name, value, min, max } = figure;
  const bound = min === undefined ? `at most ${max}` : `at least ${min}`;
  const target =
    (min ?? max) === undefined ? '' : ` (${bound}: ${isMissed(figure) ? 'MISSED' : 'met'})`;
  return `${name}: ${Number.isFinite(value) ? Math.ceil(value) : 'never'}${target}`;
}

/** Moves the leadership of four shards, one per second. */
async function transferLeaders(world: CaseWorld): Promise<readonly Figure[]> {
  const operations: Operation[] = [];
  let transfers = 0;
  for (let shard = 0; shard < 4; shard++) {
    transferLeader(world, shard, () => transfers++);
    operations.push(...(await world.runLoad(1000, 20)));
  }
  await world.waitFor(operations);
  return [
    { name: 'transfers', value: transfers, min: 4 },
    ...measureDisruption(world),
    await measurePushes(world),
    { name: 'slowest send or list, ms', value: findPercentileMs(operations, 100) },
  ];
}

/** A killed node refuses connections. A silent node does not respond at all. */
async function loseNode(
  world: CaseWorld,
  how: 'kill' | 'silent',
  ms: number,
): Promise<readonly Figure[]> {
  const { cluster } = world.simulation;
  const node = cluster.getLeader(1) as VirtualNode;
  const led = cluster.shards.filter((shard) => cluster.getLeader(shard) === node);
  world.stopNode(node, how, ms);
  const operations = [...world.sendAll(), ...(await world.runLoad(FAILOVER_MS, 20))];
  const moved = led.filter((shard) => (cluster.getLeader(shard) ?? node) !== node);
  operations.push(...(await world.runLoad(ms - FAILOVER_MS, 1000)));
  // The node returns now, and catches up.
  operations.push(...(await world.runLoad(10_000, 100)));
  await world.waitFor(operations);
  return [
    { name: 'shards that failed over', value: moved.length, min: led.length },
    ...measureDisruption(world, node),
    await measurePushes(world, node),
    { name: 'slowest send or list, ms', value: findPercentileMs(operations, 100) },
  ];
}

/** Kills one node and silences another. Both hold replicas of shard 1, so at least that shard loses its majority. */
async function loseTwoNodes(world: CaseWorld): Promise<readonly Figure[]> {
  const { cluster } = world.simulation;
  const [killed, silent] = cluster.getVoters(1) as [VirtualNode, VirtualNode];
  const lost = world.findShardsWithoutMajority([killed, silent]);
  const orphaned = cluster.shards.filter(
    (shard) =>
      !lost.includes(shard) && [killed, silent].some((node) => node === cluster.getLeader(shard)),
  );
  world.stopNode(killed, 'kill', 3_600_000);
  world.stopNode(silent, 'silent', 3_600_000);
  const isHealthySend = ({ shard }: Operation): boolean =>
    shard !== undefined && !lost.includes(shard);
  // An election is so short that the random load can miss it, so every conversation gets a message at once.
  const early = [...world.sendAll(), ...(await world.runLoad(FAILOVER_MS, 50))].filter(
    isHealthySend,
  );
  const lists = world.listAll();
  const sends = (await world.runLoad(10_000, 25)).filter(isHealthySend);
  await world.waitFor([...early, ...sends, ...lists]);
  const { resyncs, closedConnections } = world.countDisruption([killed, silent]);
  const unlisted = lists.filter(({ durationMs }) => durationMs === Infinity).length;
  return [
    { name: `shards without a majority, of ${cluster.shards.length}`, value: lost.length, min: 1 },
    { name: 'healthy shards that lost their leader', value: orphaned.length, min: 1 },
    { name: `users without a conversation list, of ${lists.length}`, value: unlisted, max: 0 },
    ...checkPartialLists(world, lists, lost),
    { name: 'slowest list, ms', value: findPercentileMs(lists, 100) },
    {
      name: `failed sends to healthy shards, of ${early.length + sends.length}`,
      value: [...early, ...sends].filter(({ durationMs }) => durationMs === Infinity).length,
      max: 0,
    },
    { name: 'slowest such send during failover, ms', value: findPercentileMs(early, 100) },
    { name: 'P99 of such sends after failover, ms', value: findPercentileMs(sends, 99), max: 199 },
    { name: 'resyncs on other nodes', value: resyncs },
    { name: 'closed connections on other nodes', value: closedConnections, max: 0 },
  ];
}

/** A list must contain exactly the conversations in healthy shards, name the others, and have no sync token. */
function checkPartialLists(
  world: CaseWorld,
  lists: readonly Operation[],
  lost: readonly number[],
): Figure[] {
  const { users, cluster } = world.simulation;
  const isLost = (raw: Uint8Array): boolean => lost.includes(getSlot(raw) % cluster.shards.length);
  const join = (ids: readonly string[]): string => ids.toSorted().join();
  const joinRaw = (raws: readonly Uint8Array[]): string =>
    join(raws.map((raw) => encodeId('cnv', raw)));
  const wrong = users.filter(({ user }, i) => {
    const page = asObject(lists[i]?.response);
    const unavailable = asObject(page['unavailable']);
    if (!('unavailable' in page) || asString(page['syncToken']) !== '') return true;
    if (isLost(user)) return unavailable['all'] !== true;
    const own = world.getConversations(i);
    const listed = asList(page['conversations']).map((one) => asString(one['conversationId']));
    return (
      join(listed) !== joinRaw(own.filter((raw) => !isLost(raw))) ||
      join(asStrings(unavailable['conversationIds'])) !== joinRaw(own.filter(isLost))
    );
  });
  return [
    { name: 'lists with wrong contents', value: wrong.length, max: 0 },
    {
      name: 'lists that are empty because the account log is unavailable',
      value: users.filter(({ user }) => isLost(user)).length,
    },
  ];
}

/** Every node takes longer and longer to answer, up to twice the election timeout, as on overloaded machines. */
async function slowDownNodes(world: CaseWorld): Promise<readonly Figure[]> {
  const { cluster } = world.simulation;
  const sumTerms = (): number =>
    cluster.nodes[0]?.store?.units.reduce((sum, { log }) => sum + log.status.term, 0) ?? Infinity;
  const termsBefore = sumTerms();
  const operations: Operation[] = [];
  for (const stallMs of [100, 300, 500, 500]) {
    for (const node of cluster.nodes) node.stallMs = stallMs;
    operations.push(...(await world.runLoad(3000, 50)));
  }
  await world.waitFor(operations);
  return [
    { name: 'elections', value: sumTerms() - termsBefore, max: 0 },
    { name: 'median send or list, ms', value: findPercentileMs(operations, 50), min: 100 },
    { name: 'slowest send or list, ms', value: findPercentileMs(operations, 100), max: 3000 },
    ...measureDisruption(world),
  ];
}

/** Drops all packets between two nodes. Both can still reach the third node. */
async function cutLink(world: CaseWorld): Promise<readonly Figure[]> {
  const { cluster } = world.simulation;
  const [a, b] = cluster.nodes as [VirtualNode, VirtualNode];
  const led = cluster.shards.filter((shard) => [a, b].some((n) => n === cluster.getLeader(shard)));
  const { relayedDials } = cluster.counters;
  cluster.network.block(a, b, 3_600_000);
  cluster.network.block(b, a, 3_600_000);
  const early = [...world.sendAll(), ...world.listAll(), ...(await world.runLoad(FAILOVER_MS, 50))];
  const later = await world.runLoad(10_000, 50);
  const all = [...early, ...later];
  await world.waitFor(all);
  const sends = all.filter(({ shard }) => shard !== undefined);
  const lists = all.filter(({ shard }) => shard === undefined);
  return [
    { name: 'shards led by the two nodes', value: led.length, min: 2 },
    { name: 'relayed dials', value: cluster.counters.relayedDials - relayedDials, min: 2 },
    {
      name: `slowest of ${sends.length} sends, ms`,
      value: findPercentileMs(sends, 100),
      max: 2000,
    },
    {
      name: `slowest of ${lists.length} lists, ms`,
      value: findPercentileMs(lists, 100),
      max: 2000,
    },
    { name: 'slowest send or list after failover, ms', value: findPercentileMs(later, 100) },
    ...measureDisruption(world).map(({ name, value }) => ({ name, value })),
  ];
}

/**
 * Breaks the Links of one gateway after another, or stalls them until their windows are full. One shard also changes its
 * leader during each disturbance.
 */
async function disturbLinks(world: CaseWorld, how: 'cut' | 'stall'): Promise<readonly Figure[]> {
  const { cluster, gateways } = world.simulation;
  const operations: Operation[] = [];
  let disturbed = 0;
  let transfers = 0;
  for (const [shard, gateway] of gateways.entries()) {
    const links = cluster.nodes.flatMap((_, node) => gateway.getLink(node) ?? []);
    for (const link of links)
      if (how === 'cut') link.cut();
      else link.stallInbound(800);
    operations.push(...(await world.runLoad(100, 10)));
    transferLeader(world, shard, () => transfers++);
    operations.push(...(await world.runLoad(600, 10)));
    disturbed += links.filter((link) => (how === 'cut' ? link.isOver : link.isInboundFull)).length;
    operations.push(...(await world.runLoad(400, 10)));
  }
  await world.waitFor(operations);
  return [
    { name: how === 'cut' ? 'broken Links' : 'full Links', value: disturbed, min: gateways.length },
    { name: 'transfers', value: transfers, min: gateways.length },
    ...measureDisruption(world),
    await measurePushes(world),
    { name: 'slowest send or list, ms', value: findPercentileMs(operations, 100) },
  ];
}

function transferLeader(world: CaseWorld, shard: number, done: () => void): void {
  const { cluster } = world.simulation;
  const leader = cluster.getLeader(shard) as VirtualNode;
  const to = cluster.getVoters(shard).find((node) => node !== leader)?.replica as ReplicaId;
  leader.store
    ?.transferShard(shard, to)
    .then(done, (error: unknown) =>
      world.simulation.reportViolation(`a transfer failed: ${String(error)}`),
    );
}

/** The value is Infinity if no push was due, so that a case cannot meet the target without measuring anything. */
async function measurePushes(world: CaseWorld, ...failed: readonly VirtualNode[]): Promise<Figure> {
  const { due, missed } = await world.countPushes(failed);
  return { name: `missed pushes, of ${due}`, value: due === 0 ? Infinity : missed, max: 0 };
}

/** Counts what happened to the connections on all nodes except the failed ones. */
function measureDisruption(world: CaseWorld, ...failed: readonly VirtualNode[]): Figure[] {
  const { resyncs, closedConnections } = world.countDisruption(failed);
  const where = failed.length === 0 ? '' : ' on other nodes';
  return [
    { name: `resyncs${where}`, value: resyncs, max: 0 },
    { name: `closed connections${where}`, value: closedConnections, max: 0 },
  ];
}
