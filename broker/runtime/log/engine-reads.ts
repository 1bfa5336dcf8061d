/**
 * Linearizable reads of a shard whose log an engine keeps. A feed may lag, so having seen no claim proves nothing.
 * The engine is asked where its log ends; an owner that has read up to there and still owns the shard knows all that
 * was acknowledged before the question. No clock is trusted.
 */
import { RAFT_LIMITS } from '../../consensus/contract.ts';
import type { EngineLine } from './engine-line.ts';

interface Read {
  readonly context: number;
  /** Undefined = refused. */
  readonly index: number | undefined;
}

interface Round {
  readonly reads: readonly Read[];
  /** The end of the engine's log, once that is known. */
  last: number;
}

export class EngineReads {
  readonly #shard: number;
  readonly #line: EngineLine;
  readonly #advanced: () => void;
  /** Further reads may still join these, so the engine is not asked yet. */
  #open: number[] = [];
  #rounds: Round[] = [];
  #count = 0;
  #settled: Read[] = [];

  constructor(shard: number, line: EngineLine, advanced: () => void) {
    this.#shard = shard;
    this.#line = line;
    this.#advanced = advanced;
  }

  get hasWork(): boolean {
    return this.#open.length > 0 || this.#settled.length > 0;
  }

  add(context: number): boolean {
    if (this.#count >= RAFT_LIMITS.pendingReadsMax) return false;
    this.#count++;
    this.#open.push(context);
    return true;
  }

  /** Asks for the reads of this turn, and returns those that are to be answered. */
  take(commit: number): readonly Read[] {
    if (this.#open.length > 0) this.#ask(commit);
    this.#count -= this.#settled.length;
    return this.#settled.splice(0);
  }

  /** The replica has read through this position, and owns the shard. */
  confirm(seen: number): void {
    while ((this.#rounds[0]?.last ?? Infinity) <= seen)
      this.#settled.push(...(this.#rounds.shift()?.reads ?? []));
  }

  refuseAll(): void {
    const asked = this.#rounds.splice(0).flatMap(({ reads }) => reads);
    for (const context of [...this.#open.splice(0), ...asked.map((read) => read.context)])
      this.#settled.push({ context, index: undefined });
  }

  #ask(index: number): void {
    const round = {
      reads: this.#open.splice(0).map((context) => ({ context, index })),
      last: Infinity,
    };
    this.#rounds.push(round);
    this.#line.bounds((bounds) => {
      const last = bounds?.[this.#shard]?.last;
      if (last !== undefined) round.last = last;
      else if (this.#rounds.includes(round)) this.refuseAll();
      this.#advanced();
    });
  }
}
