/**
 * Delivers the joins and departures that a user's home shard reports. The conversation's leader has not pushed them
 * if it lacked the route, because the route is scoped (route-scopes.ts) or the user has only just connected.
 * Sync tokens do not wait for this delivery, because a resume sends
 * every membership change after the token's account sequence.
 */
import { ParleyError } from '../../../core/errors.ts';
import { encodeId } from '../../../core/ids.ts';
import type { Caller } from '../../../api/methods/caller.ts';
import { fetchViews } from '../../../api/sync/changes.ts';
import type { GatewayContext, ServerFrame } from '../../../api/methods/contract.ts';
import { RESUME_BYTES_MAX, RESUME_ROWS_MAX } from '../../../api/validation/limits.ts';
import type { Routine } from '../../../api/routines/routine.ts';
import type { Effect } from './contract.ts';
import { catchUp, pushDepartures, type ResumeSink } from './resume.ts';

export interface MembershipReport {
  readonly conversation: Uint8Array;
  /** The row that added the user, or 0 if the user has left. */
  readonly joinSequence: number;
  /** If false, the connection receives a gap instead, for example because it may already have later rows. */
  readonly sendsRows: boolean;
  /** False if every store has held the user's route since the user connected. */
  readonly isScoped: boolean;
}

interface MembershipSyncOptions {
  readonly context: GatewayContext;
  readonly caller: Caller;
  readonly emit: (effect: Effect) => void;
  readonly onFailure: (nowMs: number) => void;
}

export class MembershipSync implements ResumeSink {
  readonly #options: MembershipSyncOptions;
  /** The highest row held back for each conversation. The limit on a user's routines also limits this map. */
  readonly #held = new Map<string, number>();

  constructor(options: MembershipSyncOptions) {
    this.#options = options;
  }

  deliver(report: MembershipReport): void {
    const { caller, emit, onFailure } = this.#options;
    const conversationId = encodeId('cnv', report.conversation);
    const sendsRows = report.sendsRows && !this.#held.has(conversationId);
    if (sendsRows) this.#held.set(conversationId, 0);
    emit({
      is: 'run',
      routine:
        report.joinSequence === 0
          ? pushDepartures(this, caller, [report.conversation])
          : this.#pushJoin({ ...report, sendsRows }, conversationId),
      done: (outcome, nowMs) => {
        if (sendsRows) this.release(conversationId);
        if (!(outcome instanceof ParleyError)) return;
        if (report.joinSequence > 0) this.#pushGap(conversationId);
        onFailure(nowMs);
      },
    });
  }

  /** Returns true if the row must wait because its conversation is catching up. */
  hold(conversationId: string, sequence: number): boolean {
    const held = this.#held.get(conversationId);
    if (held !== undefined) this.#held.set(conversationId, Math.max(held, sequence));
    return held !== undefined;
  }

  push(frame: ServerFrame): void {
    this.#options.emit({ is: 'frame', frame });
  }

  heldThrough(conversationId: string): number {
    return this.#held.get(conversationId) ?? 0;
  }

  release(conversationId: string): void {
    this.#held.delete(conversationId);
  }

  *#pushJoin(report: MembershipReport, conversationId: string): Routine<void> {
    const { caller, context } = this.#options;
    const { conversation, joinSequence, sendsRows } = report;
    const { conversations: items } = yield* fetchViews(caller, [report], { each: 0, of: 0 });
    // The user has left again. If they rejoin, another report follows.
    if (items.length === 0) return;
    this.push({ conversations: { items } });
    if (!sendsRows) return this.#pushGap(conversationId);
    yield* catchUp(this, caller, context, {
      cursor: { conversation, conversationId, epoch: context.epoch(), sequence: joinSequence - 1 },
      budget: { rows: RESUME_ROWS_MAX, bytes: RESUME_BYTES_MAX },
      prefetched: undefined,
    });
  }

  #pushGap(conversationId: string): void {
    const epoch = this.#options.context.epoch();
    this.push({ gap: { scope: 'conversation', conversationId, reason: 'RESYNC', epoch } });
  }
}
