/**
 * Logs which replica leads each shard and why leadership changed. The elections that all shards hold at startup are
 * summarized in one line. Each later change is logged on its own line.
 */
import type { Timer, Timers } from '../../../core/clock.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { Transition } from '../../consensus/contract.ts';

/**
 * Elections take well under a second. If a shard still has no leader after this long, either most of its replicas are
 * down or the disk is unresponsive.
 */
const START_MS = 5000;

interface TransitionLogOptions {
  readonly timers: Timers;
  readonly log: Logger;
}

export class TransitionLog {
  readonly #options: TransitionLogOptions;
  /** The latest transition of each shard that has a leader. Only used during startup. */
  readonly #latest = new Map<number, Transition>();
  #isStarting = true;
  /** The number of shards that take part in elections on this store. */
  #shards = 0;
  #deadline: Timer | undefined;

  constructor(options: TransitionLogOptions) {
    this.#options = options;
  }

  /** Called when the initial elections start. */
  start(shards: number): void {
    this.#shards = shards;
    this.#deadline = this.#options.timers.after(START_MS, () => this.#summarize());
  }

  stop(): void {
    this.#deadline?.cancel();
  }

  readonly onTransition = (shard: number, transition: Transition): void => {
    if (!this.#isStarting) {
      this.#logTransition(shard, transition);
      return;
    }
    if (transition.leader === 0) this.#latest.delete(shard);
    else this.#latest.set(shard, transition);
    if (this.#latest.size === this.#shards) this.#summarize();
  };

  #logTransition(shard: number, { role, term, leader, cause, from }: Transition): void {
    const { log } = this.#options;
    const fields = { shard, term, cause, from: from || undefined, leader: leader || undefined };
    // An isolated replica keeps retrying pre-votes that go nowhere, so only log them at debug level.
    if (role === 'pre-candidate') log.debug(`becomes ${role}`, fields);
    else log.info(`becomes ${role}`, fields);
  }

  #summarize(): void {
    this.stop();
    this.#isStarting = false;
    const { log } = this.#options;
    const shards = this.#shards;
    const led = [...this.#latest.values()];
    this.#latest.clear();
    // A store that is still waiting for all its state knows nothing about leaders.
    if (shards === 0 && led.length === 0) return;
    const leads = led.filter(({ role }) => role === 'leader').length;
    const term = led.reduce((highest, transition) => Math.max(highest, transition.term), 0);
    const fields = { leads, follows: led.length - leads, term };
    // Shards that were received since startup are not part of the expected count.
    if (led.length >= shards) log.info('every shard has a leader', fields);
    else log.warn('some shards have no leader', { ...fields, leaderless: shards - led.length });
  }
}
