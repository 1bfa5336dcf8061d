/** Faults that can be injected into a cluster of machines without causing message loss. */
import { rmSync } from 'node:fs';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import type { Served } from '../system/crashes/nemesis-run.ts';
import { waitForLeadership, waitForCatchUp } from './cluster-faults.ts';
import type { Direction } from './machine-network.ts';
import type { Machine, Machines } from './machines.ts';

/** Outages last longer than an election, and often longer than the timeout for an unresponsive connection. */
const OUTAGE_MS_MIN = 1000;
const OUTAGE_MS_MAX = 8000;
/** A log frame needs a write and a sync, so it takes from far less than the election timeout to more than that. */
const DISK_DELAY_MS_MIN = 10;
const DISK_DELAY_MS_MAX = 500;

/** No fault rolls back a disk or makes replicas diverge. Unlike metrics, the logs survive restarts. */
const FORBIDDEN_LOG =
  /rolled back to a snapshot|older backup or a copy|different data directory|replicas diverged/;

interface FaultContext {
  readonly machines: Machines;
  readonly random: () => number;
  /** Two machines chosen at random. */
  readonly a: Machine;
  readonly b: Machine;
  /** All machines except `a`, in random order and starting with `b`. */
  readonly others: readonly Machine[];
  /** Resolves when the other machines lead every shard that has a majority without these machines. */
  readonly waitForTakeover: (down: readonly Machine[]) => Promise<void>;
  /** Resolves when `others` lead all shards and a send has been committed. */
  readonly goOn: () => Promise<void>;
  readonly served: Served;
}

type Fault = (struck: FaultContext) => Promise<string>;

/** The short version has one power failure and one partition. tests/cluster/cluster.sys.test.ts kills nodes. */
const SHORT_FAULTS: readonly Fault[] = [
  ({ a, others, random }) => cutPower([a, ...others], random),
  (struck) => partitionNetwork(struck, bothWays([struck.a], struck.others), waitOutSingleOutage),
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
  (struck) => partitionNetwork(struck, bothWays([struck.a], [struck.b]), waitOutOutage),
  (struck) => partitionNetwork(struck, oneWay([struck.a], struck.others), waitOutSingleOutage),
  async (struck) => {
    const { a, others, random } = struck;
    const nodes = [a, ...others.filter(() => random() < 0.5)];
    const ms = Math.round(DISK_DELAY_MS_MIN * (DISK_DELAY_MS_MAX / DISK_DELAY_MS_MIN) ** random());
    for (const { power } of nodes) power.setDelay(ms);
    await waitOutOutage(struck);
    for (const { power } of nodes) power.setDelay(0);
    return `the disk of ${nodes.map(({ id }) => id).join(', ')} took ${ms} ms per write and sync`;
  },
  async (struck) => {
    const { a } = struck;
    a.power.setDelay(Infinity);
    const goOn = (): Promise<void> => struck.goOn().then(() => struck.served('everywhere'));
    await waitOutSingleOutage({ ...struck, goOn });
    a.power.setDelay(0);
    return `the disk of ${a.id} stalled`;
  },
];

/**
 * With partial placement, these faults leave some shards without a majority. They do not wait for a commit, because
 * the sends to those shards soon fill every device's window.
 */
const PARTIAL_FAULTS: readonly Fault[] = [
  async ({ a, b, waitForTakeover }) => {
    await Promise.all([a.server.kill(), b.server.kill()]);
    await waitForTakeover([a, b]);
    await Promise.all([a.start(), b.start()]);
    return `nodes ${a.id} and ${b.id} were killed`;
  },
  (struck) => {
    const { a, b, others, waitForTakeover } = struck;
    const majority = others.slice(1);
    return partitionNetwork(struck, bothWays([a, b], majority), async () => {
      await Promise.all([waitOutOutage(struck), waitForTakeover([a, b])]);
    });
  },
];

/** Returns the kinds of fault for a cluster of this size. */
export function listFaults(nodes: number): readonly Fault[] {
  if (!IS_SOAK) return SHORT_FAULTS;
  return nodes > 3 ? [...ALL_FAULTS, ...PARTIAL_FAULTS] : ALL_FAULTS;
}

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
  async inject(served: Served): Promise<string> {
    const machines = this.#machines;
    const random = this.#random;
    if (this.#next.length === 0) this.#next = shuffle(listFaults(machines.nodes.length), random);
    const placement = await machines.waitForPlacement();
    const [a, ...others] = shuffle(machines.nodes, random) as [Machine, Machine, ...Machine[]];
    const waitForTakeover = (down: readonly Machine[]): Promise<void> => {
      const up = machines.nodes.filter((node) => !down.includes(node));
      const available = placement.filter(
        (replicas) =>
          2 * replicas.filter((id) => up.some((node) => node.id === id)).length > replicas.length,
      );
      return waitForLeadership(up, available.length);
    };
    const goOn = (): Promise<void> => waitForTakeover([a]).then(() => served());
    const fault = this.#next.pop() as Fault;
    const what = await fault({
      machines,
      random,
      a,
      b: others[0],
      others,
      waitForTakeover,
      goOn,
      served,
    });
    await waitForCatchUp(machines, (await machines.waitForPlacement()).flat().length);
    for (const { id, log } of machines.nodes) {
      const [line] = log.split('\n').filter((text) => FORBIDDEN_LOG.test(text));
      if (line !== undefined) throw new TypeError(`after ${what}, node ${id} logged: ${line}`);
    }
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

function oneWay(senders: readonly Machine[], receivers: readonly Machine[]): Direction[] {
  return senders.flatMap((from) => receivers.map((to) => ({ from: from.id, to: to.id })));
}

function bothWays(one: readonly Machine[], other: readonly Machine[]): Direction[] {
  return [...oneWay(one, other), ...oneWay(other, one)];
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
