/** Faults that can be injected into three machines without causing message loss. */
import { rmSync } from 'node:fs';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { waitForLeadership, waitForCatchUp } from './cluster-faults.ts';
import type { Direction } from './machine-network.ts';
import type { Machine, Machines } from './machines.ts';

/** Outages last longer than an election, and often longer than the timeout for an unresponsive connection. */
const OUTAGE_MS_MIN = 1000;
const OUTAGE_MS_MAX = 8000;

interface FaultContext {
  readonly machines: Machines;
  readonly random: () => number;
  /** The machines in random order. */
  readonly a: Machine;
  readonly b: Machine;
  readonly c: Machine;
  /** Resolves when `b` and `c` lead all shards and a send has been committed. */
  readonly goOn: () => Promise<void>;
}

type Fault = (struck: FaultContext) => Promise<string>;

/** The short version has one power failure and one partition. tests/cluster/cluster.sys.test.ts kills nodes. */
const SHORT_FAULTS: readonly Fault[] = [
  ({ a, b, c, random }) => cutPower([a, b, c], random),
  (struck) =>
    partitionNetwork(
      struck,
      [...bothWays(struck.a, struck.b), ...bothWays(struck.a, struck.c)],
      waitOutSingleOutage,
    ),
];

const ALL_FAULTS: readonly Fault[] = [
  ...SHORT_FAULTS,
  async ({ a, goOn }) => {
    await a.server.kill();
    await goOn();
    await a.start();
    return `node ${a.id} was killed`;
  },
  async (struck) => {
    const { a } = struck;
    process.kill(a.server.pid, 'SIGSTOP');
    await waitOutSingleOutage(struck);
    process.kill(a.server.pid, 'SIGCONT');
    return `node ${a.id} was stopped`;
  },
  async ({ a, random }) => {
    await a.server.kill();
    // Cut the power to clear the journal, because a replacement disk would not have any of those writes.
    a.power.cut(random);
    rmSync(a.server.dataDir, { recursive: true });
    await a.start();
    return `node ${a.id} was wiped`;
  },
  ({ a, random }) => cutPower([a], random),
  ({ a, b, random }) => cutPower([a, b], random),
  (struck) => partitionNetwork(struck, bothWays(struck.a, struck.b), waitOutOutage),
  (struck) =>
    partitionNetwork(
      struck,
      [oneWay(struck.a, struck.b), oneWay(struck.a, struck.c)],
      waitOutSingleOutage,
    ),
];

const FAULTS = IS_SOAK ? ALL_FAULTS : SHORT_FAULTS;

export const FAULT_KINDS: number = FAULTS.length;

/** Injects every kind of fault once, in random order, before repeating any. */
export class MachineFaults {
  readonly #machines: Machines;
  readonly #random: () => number;
  #next: Fault[] = [];

  constructor(machines: Machines, random: () => number) {
    this.#machines = machines;
    this.#random = random;
  }

  /**
   * Waits for all nodes to catch up before returning. Otherwise the next fault could take out a second disk, and with
   * it the majority.
   */
  async inject(served: () => Promise<void>): Promise<string> {
    const machines = this.#machines;
    const random = this.#random;
    if (this.#next.length === 0) this.#next = shuffle(FAULTS, random);
    const [a, b, c] = shuffle(machines.nodes, random) as [Machine, Machine, Machine];
    const goOn = (): Promise<void> => waitForLeadership([b, c]).then(served);
    const what = await (this.#next.pop() as Fault)({ machines, random, a, b, c, goOn });
    await waitForCatchUp(machines);
    return what;
  }
}

/** Cuts the power while the disks have writes in progress that they have not yet acknowledged. */
async function cutPower(nodes: readonly Machine[], random: () => number): Promise<string> {
  for (const { power } of nodes) power.holdSyncs();
  await deliberatePause(50 + random() * 150, 'how long unsynced writes accumulate');
  await Promise.all(nodes.map(({ server }) => server.kill()));
  const lost = nodes.reduce((sum, { power }) => sum + power.cut(random).lost, 0);
  await Promise.all(nodes.map((node) => node.start()));
  return `the power of ${nodes.map(({ id }) => id).join(', ')} was cut, ${lost} writes were lost`;
}

async function partitionNetwork(
  struck: FaultContext,
  ways: readonly Direction[],
  lasts: typeof waitOutOutage,
): Promise<string> {
  const { machines } = struck;
  for (const one of ways) machines.network.cut(one);
  await lasts(struck);
  for (const one of ways) machines.network.restore(one);
  return `nothing went from ${ways.map(({ from, to }) => `${from} to ${to}`).join(', ')}`;
}

function oneWay(from: Machine, to: Machine): Direction {
  return { from: from.id, to: to.id };
}

function bothWays(one: Machine, other: Machine): Direction[] {
  return [oneWay(one, other), oneWay(other, one)];
}

/** Half of these outages end after a random amount of time. The rest last until the cluster is serving requests without `a`. */
async function waitOutSingleOutage(struck: FaultContext): Promise<void> {
  const isWaitedFor = struck.random() < 0.5;
  await Promise.all([waitOutOutage(struck), isWaitedFor ? struck.goOn() : undefined]);
}

function waitOutOutage({ random }: FaultContext): Promise<void> {
  return deliberatePause(
    OUTAGE_MS_MIN + random() * (OUTAGE_MS_MAX - OUTAGE_MS_MIN),
    'how long the fault lasts',
  );
}

function shuffle<Item>(items: readonly Item[], random: () => number): Item[] {
  const drawn = items.map((item) => ({ item, lot: random() }));
  return drawn.sort((one, other) => one.lot - other.lot).map(({ item }) => item);
}
