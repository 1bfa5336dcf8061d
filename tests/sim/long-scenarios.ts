/**
 * Long-running multi-node simulations that cover hours of active virtual time. Users act about once per second. Faults
 * occur singly or in small bursts, once per minute on average.
 */
import { CLUSTER_FAULTS, MAP_FAULTS } from './cluster-faults.ts';
import { SimRandom } from './sim-random.ts';
import type { LongScenario } from './long-run.ts';
import {
  FAULTS,
  withEngine,
  createSwarm,
  type Fault,
  type FaultKind,
  type Swarm,
} from './swarm.ts';

const MINUTE_MS = 60_000;
/** An idle cluster spends most of its time on heartbeats and flushes, so slowing them down makes a run much cheaper. */
const SLOW_TICK_MS = 100;
const SLOW_FLUSH_MS = 1000;
/** The fraction of runs that keep the normal heartbeat and flush intervals. */
const FAST = 0.1;
/** The fraction of faults that immediately follow the previous fault. */
const BUNCHED = 0.4;
const KEPT_BYTES_MIN = 32_768;
const FIVE_NODES = 0.1;

export function createLongSwarm(life: LongScenario): Swarm {
  return life.hasEngine === true
    ? withEngine(createNativeSwarm(life), 4 * MINUTE_MS)
    : createNativeSwarm(life);
}

function createNativeSwarm({ seed, nodes, minutes }: LongScenario): Swarm {
  const random = new SimRandom(seed).fork('swarm');
  const draw = random.fork('life');
  const count = nodes === 3 && draw.chance(FIVE_NODES) ? 5 : nodes;
  const short = createSwarm(seed, random, 0, count);
  const chaosMs = minutes * MINUTE_MS;
  const { limits } = short.node;
  return {
    ...short,
    chaosMs,
    acts: Math.round(chaosMs / draw.pick([700, 1500, 3000])),
    spares: 2,
    faults: generateFaults(draw, chaosMs, short.node.usesMap ? MAP_FAULTS : []),
    node: {
      ...short.node,
      limits: {
        ...limits,
        ...(draw.chance(FAST) ? {} : { tickMs: SLOW_TICK_MS, flushIntervalMs: SLOW_FLUSH_MS }),
        // With a lower limit, the retained log would be too small to hold the messages that are written during a
        // state transfer.
        keptLogBytes: Math.max(limits.keptLogBytes, KEPT_BYTES_MIN),
      },
    },
  };
}

function generateFaults(random: SimRandom, chaosMs: number, always: readonly FaultKind[]): Fault[] {
  const kinds = [...[...FAULTS, ...CLUSTER_FAULTS].filter(() => random.chance(0.5)), ...always];
  const pauseMs = random.pick([MINUTE_MS, 1.5 * MINUTE_MS, 2 * MINUTE_MS]);
  const faults: Fault[] = [];
  let atMs = random.unit() * pauseMs;
  while (atMs < chaosMs && kinds.length > 0) {
    faults.push({ kind: random.pick(kinds), atMs, seed: random.between(1, 2 ** 30) });
    atMs += random.chance(BUNCHED) ? random.delay(1, 5000) : 2 * random.unit() * pauseMs;
  }
  return faults;
}
