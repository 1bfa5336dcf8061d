/**
 * Tracks the commands that a shard has accepted but not yet responded to. A command first waits in a lane while its
 * state loads. It then waits for the next event loop iteration, when all ready commands are proposed together, and
 * finally for its entry to be applied.
 */
import { commandKey, stampCommand } from '../../../core/commands/command.ts';
import type { ShardLog } from '../log/shard-log.ts';
import type { StampClock } from '../log/stamp-clock.ts';
import { PendingResponses, type Responder, type PendingResponse } from './pending-responses.ts';
import { createFallback } from './archive-fallback.ts';
import type { CommandArena } from './command-arena.ts';
import type { CommandLoader } from './command-loader.ts';
import { Lanes, type Lane } from './lanes.ts';
import { REJECTIONS, type RejectionKind } from './rejections.ts';
import type { StoreBudget } from './store-budget.ts';
import { ArchiveError } from '../archive/archive-error.ts';

export interface InFlightCommandsOptions {
  readonly shard: number;
  readonly needs: CommandLoader;
  readonly arena: CommandArena;
  readonly budget: StoreBudget;
  readonly stamps: StampClock;
  /** Called when there are commands to propose. Must schedule a call to `propose`. */
  readonly schedule: () => void;
}

export class InFlightCommands {
  readonly #options: InFlightCommandsOptions;
  readonly #lanes = new Lanes();
  readonly #pending = new PendingResponses();
  /** A command that is proposed only after all earlier commands have been applied. */
  barrier: Uint8Array | undefined;

  constructor(options: InFlightCommandsOptions) {
    this.#options = options;
  }

  get hasReady(): boolean {
    return this.#pending.toPropose > 0;
  }
  get size(): number {
    return this.#pending.size + this.#lanes.size;
  }

  /** Accepts a command that has already been counted against the budget. The command always receives exactly one response. */
  accept(bytes: Uint8Array, answerer: Responder, request: number): void {
    const { arena, needs } = this.#options;
    const command = arena.copy(bytes);
    const lane = this.#lanes.get(commandKey(command));
    const ready = lane === undefined ? needs.tryPrepare(command) : undefined;
    if (ready !== undefined) {
      needs.pin(ready);
      this.add(ready, answerer, request, bytes.length);
      return;
    }
    const held = { command, bytes: bytes.length, answerer, request, isCompleted: false };
    if (lane !== undefined) {
      if (!lane.push(held)) this.#reject('laneFull', held);
      return;
    }
    const opened = this.#lanes.open(commandKey(command));
    opened.push(held);
    this.#load(opened);
  }

  /** Adds a command whose state is already in memory. `bytes` is how much of the budget it uses. */
  add(command: Uint8Array, answerer: Responder, request: number, bytes: number): void {
    this.#pending.add(command, answerer, request, bytes);
    if (this.#pending.toPropose === 1) this.#options.schedule();
  }

  /** Appends all ready commands to the log, giving them all the same timestamp. */
  propose(log: ShardLog): void {
    if (!this.hasReady) return;
    const commands = this.#pending.getUnproposed();
    if (this.barrier !== undefined) {
      const at = commands.indexOf(this.barrier);
      if (at === 0 && this.#pending.size > commands.length) return;
      if (at > 0) commands.length = at;
      else this.barrier = undefined;
    }
    const { stamps } = this.#options;
    const stamp = stamps.now();
    const { aheadMs } = stamps;
    for (const command of commands) stampCommand(command, stamp, aheadMs);
    const appended = log.append(commands);
    if (appended.ok) this.#pending.markProposed(appended.first, appended.term, commands.length);
    // Keep the commands queued during a leadership transfer. If we rejected them and this node then stayed the leader,
    // their retries would end up behind later commands.
    else if (appended.why !== 'handing_over')
      this.#drop(
        this.#pending.takeUnproposed(),
        appended.why === 'overloaded' ? 'overloaded' : 'notLeader',
      );
  }

  /** Returns true if the entry was proposed on this node, in which case its state is already in memory. */
  isNext(index: number, term: number): boolean {
    return this.#pending.isNext(index, term);
  }

  /** Called when the entry is applied. Returns its pending response if it was proposed on this node. */
  takeResponse(index: number, term: number): PendingResponses | undefined {
    if (!this.#pending.take(index, term)) return undefined;
    this.#options.budget.release(this.#options.shard, this.#pending.bytes);
    return this.#pending;
  }

  /** The outcome of proposed commands is unknown, because they may still commit under another leader. */
  onLeadershipLost(): void {
    this.#drop(this.#pending.takeProposed(), 'unknown');
    this.#drop(this.#pending.takeUnproposed(), 'notLeader');
    this.rejectLoading();
  }

  /** Rejects the commands that are waiting for their state. Gateways retry them. */
  rejectLoading(): void {
    for (const lane of this.#lanes.all()) this.#dropLane(lane, 'notLeader');
  }

  /** Called when the shard stops applying entries. */
  stop(): void {
    // If an entry threw while its effects were being processed, its response has already been dequeued but has not been
    // sent.
    this.#pending.answerer?.refused(this.#pending.request, REJECTIONS.unknown);
    this.#drop(this.#pending.takeProposed(), 'unknown');
    this.#drop(this.#pending.takeUnproposed(), 'stopped');
    for (const lane of this.#lanes.all()) this.#dropLane(lane, 'stopped');
  }

  #load(lane: Lane): void {
    const held = lane.first;
    if (held === undefined) return;
    this.#options.needs.load(held, (error) => {
      if (error === undefined) this.#drain(lane);
      else if (!(error instanceof ArchiveError)) this.#dropLane(lane, 'stopped');
      else if (lane.first === held) {
        // Reject only the command that needs archived rows, and not the sends behind it.
        const kind = error.isMissing ? 'archiveMissing' : 'archive';
        const fallback = createFallback(held, REJECTIONS[kind]);
        if (fallback === undefined) {
          lane.shift();
          this.#reject(kind, held);
        } else Object.assign(held, fallback);
        this.#drain(lane);
      }
    });
  }

  /** Forwards the ready commands at the front of the lane, and closes the lane once it is empty. */
  #drain(lane: Lane): void {
    const { needs } = this.#options;
    for (let held = lane.first; held !== undefined; held = lane.first) {
      const ready = held.isCompleted ? held.command : needs.tryPrepare(held.command);
      if (ready === undefined) {
        this.#load(lane);
        return;
      }
      lane.shift();
      needs.pin(ready);
      this.add(ready, held.answerer, held.request, held.bytes);
    }
    this.#lanes.close(lane);
  }

  #dropLane(lane: Lane, kind: RejectionKind): void {
    for (let held = lane.first; held !== undefined; held = lane.first) {
      lane.shift();
      this.#reject(kind, held);
    }
    this.#lanes.close(lane);
  }

  /** Unpins the commands' state and rejects the commands. */
  #drop(dropped: readonly PendingResponse[], kind: RejectionKind): void {
    for (const { command } of dropped) this.#options.needs.unpin(command);
    for (const due of dropped) this.#reject(kind, due);
  }

  #reject(kind: RejectionKind, due: PendingResponse): void {
    const { budget, shard } = this.#options;
    budget.release(shard, due.bytes);
    budget.countRejection(kind);
    due.answerer.refused(due.request, REJECTIONS[kind]);
  }
}
