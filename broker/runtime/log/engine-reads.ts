/**
 * Linearizable reads for a shard whose log is stored in an engine. The feed may lag, so not having seen a newer claim
 * does not prove that we still own the shard. Instead, the owner queries the engine for the end of its log. If the
 * owner has read up to that point and still owns the shard, it has seen everything that was acknowledged before the
 * query. This does not rely on clocks.
 */
import { RAFT_LIMITS } from '../../consensus/contract.ts';
import type { EngineConnection } from './engine-connection.ts';

interface Read {
  readonly context: number;
  /** Undefined if the read was rejected. */
  readonly index: number | undefined;
}

interface Round {
  readonly reads: readonly Read[];
  /** The end of the engine's log, once known. */
  last: number;
}

export class EngineReads {
  readonly #shard: number;
  readonly #line: EngineConnection;
  readonly #onAdvance: () => void;
  /** Reads that we have not queried the engine for yet. New reads can still be added to this batch. */
  #queued: number[] = [];
  #rounds: Round[] = [];
  #count = 0;
  #settled: Read[] = [];

  constructor(shard: number, line: EngineConnection, advanced: () => void) {
    this.#shard = shard;
    this.#line = line;
    this.#onAdvance = advanced;
  }

  get hasWork(): boolean {
    return this.#queued.length > 0 || this.#settled.length > 0;
  }

  add(context: number): boolean {
    if (this.#count >= RAFT_LIMITS.pendingReadsMax) return false;
    this.#count++;
    this.#queued.push(context);
    return true;
  }

  /** Queries the engine for the reads added in this event loop iteration, and returns the reads that are ready to be served. */
  take(commit: number): readonly Read[] {
    if (this.#queued.length > 0) this.#startRound(commit);
    this.#count -= this.#settled.length;
    return this.#settled.splice(0);
  }

  /** Called when the replica has read up to this position and still owns the shard. */
  confirm(seen: number): void {
    while ((this.#rounds[0]?.last ?? Infinity) <= seen)
      this.#settled.push(...(this.#rounds.shift()?.reads ?? []));
  }

  rejectAll(): void {
    const inFlight = this.#rounds.splice(0).flatMap(({ reads }) => reads);
    for (const context of [...this.#queued.splice(0), ...inFlight.map((read) => read.context)])
      this.#settled.push({ context, index: undefined });
  }

  #startRound(index: number): void {
    const round = {
      reads: this.#queued.splice(0).map((context) => ({ context, index })),
      last: Infinity,
    };
    this.#rounds.push(round);
    this.#line.queryBounds((bounds) => {
      const last = bounds?.[this.#shard]?.last;
      if (last !== undefined) round.last = last;
      else if (this.#rounds.includes(round)) this.rejectAll();
      this.#onAdvance();
    });
  }
}
