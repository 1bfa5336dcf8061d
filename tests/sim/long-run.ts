/**
 * Simulates hours of virtual time across many different seeds, running one simulation per core. When it receives a
 * signal, it lets the running simulations finish and prints the seed to continue from.
 */
import { Worker } from 'node:worker_threads';
import { formatCounters, formatProbes } from './counters.ts';
import type { Outcome } from './simulation.ts';
import { formatVariants, type Variant } from './swarm.ts';

export interface LongScenario {
  readonly seed: number;
  readonly nodes: number;
  readonly minutes: number;
  readonly hasEngine?: boolean;
  readonly variants?: readonly Variant[];
}

interface LongRunOptions extends Omit<LongScenario, 'seed' | 'nodes'> {
  /** The lowest and highest node count. */
  readonly nodes: readonly [number, number];
  readonly firstSeed: number;
  readonly hours: number;
  readonly workers: number;
  readonly print: (line: string) => void;
}

const HOUR_MS = 3_600_000;
const REPORT_EVERY_HOURS = 5;
/** A simulation only takes seconds of CPU time, but can take much longer in wall-clock time on a busy machine. */
const RUN_CPU_MS_MAX = 600_000;
const RUN_MS_MAX = HOUR_MS;
const POLL_INTERVAL_MS = 5_000;
const VIOLATIONS_SHOWN = 8;

export class LongRun {
  readonly #options: LongRunOptions;
  readonly #startedMs = performance.now();
  readonly #totals = new Map<string, number>();
  readonly #faults = new Map<string, number>();
  readonly #failed: number[] = [];
  #next: number;
  /** The number of simulations that are still running. Each will add roughly its requested duration to the total. */
  #running = 0;
  #isStopped = false;
  #reportedHours = 0;

  constructor(options: LongRunOptions) {
    this.#options = options;
    this.#next = options.firstSeed;
  }

  /** Returns the number of simulation runs that violated a guarantee. */
  async run(): Promise<number> {
    const stop = (): void => {
      this.#options.print('no new worlds: those that run come to their end');
      this.#isStopped = true;
    };
    process.once('SIGINT', stop);
    process.once('SIGTERM', stop);
    await Promise.all(Array.from({ length: this.#options.workers }, () => this.#work()));
    this.#report();
    const { hours, nodes, minutes, print } = this.#options;
    if (this.#hours < hours)
      print(
        `go on: npm run sim -- --nodes ${nodes.join('..')} --minutes ${minutes} --hours ${(hours - this.#hours).toFixed(1)} --seed ${this.#next}${this.#flag}`,
      );
    return this.#failed.length;
  }

  async #work(): Promise<void> {
    let worker: Worker | undefined;
    while (this.#mayBegin) {
      const { nodes, minutes, hasEngine = false, variants = [] } = this.#options;
      const seed = this.#next++;
      const life = { seed, nodes: pickNodeCount(seed, nodes), minutes, hasEngine, variants };
      this.#running++;
      worker ??= new Worker(new URL('./long-run-thread.ts', import.meta.url));
      const outcome = await waitForOutcome(worker, life);
      this.#running--;
      if (typeof outcome !== 'string') this.#ended(life, outcome);
      else {
        this.#broke(life, [outcome]);
        await worker.terminate();
        worker = undefined;
      }
    }
    await worker?.terminate();
  }

  get #flag(): string {
    const { hasEngine, variants } = this.#options;
    return (hasEngine === true ? ' --engine' : '') + formatVariants(variants);
  }

  get #hours(): number {
    return (this.#totals.get('virtualMs') ?? 0) / HOUR_MS;
  }

  get #mayBegin(): boolean {
    const { hours, minutes } = this.#options;
    return !this.#isStopped && this.#hours + (this.#running * minutes) / 60 < hours;
  }

  #ended(life: LongScenario, { counts, faults, violations }: Outcome): void {
    addCounts(this.#totals, { ...counts, worlds: 1 });
    addCounts(this.#faults, faults);
    if (violations.length > 0) this.#broke(life, violations);
    if (this.#hours >= this.#reportedHours + REPORT_EVERY_HOURS) this.#report();
  }

  #broke({ seed, nodes, minutes }: LongScenario, violations: readonly string[]): void {
    const { print } = this.#options;
    this.#failed.push(seed);
    print(
      `seed ${seed} FAILED: npm run sim -- --nodes ${nodes} --minutes ${minutes} --seed ${seed}${this.#flag}`,
    );
    for (const violation of violations.slice(0, VIOLATIONS_SHOWN)) print(`    ${violation}`);
  }

  #report(): void {
    this.#reportedHours = this.#hours;
    const of = (name: string): number => this.#totals.get(name) ?? 0;
    const faults = [...this.#faults].toSorted(([, a], [, b]) => b - a);
    const faultCount = faults.reduce((sum, [, count]) => sum + count, 0);
    const seconds = (performance.now() - this.#startedMs) / 1000;
    this.#options.print(
      [
        `${this.#hours.toFixed(1)} virtual hours in ${seconds.toFixed(0)} s: ${of('worlds')} worlds (seeds ${this.#options.firstSeed} to ${this.#next - 1}), ${this.#failed.length} failed`,
        `${of('sends')} sends, ${of('commits')} committed; ${of('lives')} starts of stores, ${of('transfers')} state transfers`,
        formatCounters(this.#totals),
        formatProbes(this.#totals),
        `${faultCount} faults, ${(faultCount / this.#hours).toFixed(0)} an hour: ${faults.map(([kind, count]) => `${kind} ${count}`).join(', ')}`,
      ].join('\n  '),
    );
  }
}

/** Consecutive seeds cycle through the range. */
export function pickNodeCount(seed: number, [low, high]: readonly [number, number]): number {
  return low + (seed % (high - low + 1));
}

/** If the run does not produce an outcome, resolves to a string that explains why. */
function waitForOutcome(worker: Worker, life: LongScenario): Promise<Outcome | string> {
  return new Promise((resolve) => {
    // A thread that has just started cannot report its CPU usage.
    let usedBefore: number | undefined;
    const checkProgress = async (): Promise<void> => {
      const { user, system } = await worker.cpuUsage();
      usedBefore ??= user + system;
      if (user + system - usedBefore > RUN_CPU_MS_MAX * 1000) done('it did not end');
    };
    const pollTimer = setInterval(
      () => void checkProgress().catch(() => undefined),
      POLL_INTERVAL_MS,
    );
    const late = setTimeout(() => done('it did not end within an hour'), RUN_MS_MAX);
    const failed = (error: Error): void => done(`it threw: ${error.stack ?? error.message}`);
    const done = (outcome: Outcome | string): void => {
      clearTimeout(late);
      clearInterval(pollTimer);
      worker.off('message', done).off('error', failed);
      resolve(outcome);
    };
    worker.once('message', done).once('error', failed);
    worker.postMessage(life);
  });
}

function addCounts(sums: Map<string, number>, counts: Readonly<Record<string, number>>): void {
  for (const [name, count] of Object.entries(counts)) sums.set(name, (sums.get(name) ?? 0) + count);
}
