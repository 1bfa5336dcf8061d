/**
 * In a large cluster, a leader acknowledges a membership change only after its courier has delivered the change. A
 * directory read then does not have to wait for this shard (delivery-barrier.ts).
 *
 * Invariants while commits are held:
 * - The caller's own join is never acknowledged before it is in the caller's directory.
 * - Other changes delay a commit by about a second at most, so that one user's unavailable shard does not block others.
 * - One caller's commits in a conversation keep their order.
 */
import { hex, sameBytes } from '../../../core/bytes.ts';
import type { Timer, Timers } from '../../../core/clock.ts';
import { commandCaller } from '../../../core/commands/command.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { ApplyResult } from '../../conversation/contract.ts';
import type { CommitResponse, Responder } from '../commands/pending-responses.ts';
import { REJECTIONS } from '../commands/rejections.ts';
import type { Courier } from './courier.ts';

interface HeldCommitsOptions {
  readonly courier: Pick<Courier, 'hasPending' | 'hasDeliveredThrough'>;
  readonly timers: Timers;
}

interface HeldCommit {
  readonly responder: Responder;
  readonly request: number;
  readonly response: CommitResponse;
  readonly caller: Uint8Array;
  readonly mayBeOwnJoin: boolean;
  /** The users whose changes may still be undelivered. */
  readonly users: Uint8Array[];
  ageMs: number;
}

type Change = Pick<ApplyResult, 'conversation' | 'members' | 'row' | 'registers'>;

const SWEEP_MS = 250;
const OTHERS_WAIT_MS = 1000;
/** Longer than a gateway's deadline, at which the caller receives COMMIT_UNKNOWN. */
const OWN_WAIT_MS = 12_000;
export const HELD_COMMITS_MAX = 8192;
/** A transient reason would make the gateway resend the commands of all its users. */
const LATE = new ParleyError('DEADLINE', 'the join is not in your conversation list yet: retry');

export class HeldCommits {
  readonly #options: HeldCommitsOptions;
  readonly #byConversation = new Map<string, HeldCommit[]>();
  #count = 0;
  #timer: Timer | undefined;
  /** Joins up to `index` may have been acknowledged without a delivery. Undefined while commits are not held. */
  #start: { readonly index: number; readonly shards: number } | undefined;
  #hasBacklog = true;

  constructor(options: HeldCommitsOptions) {
    this.#options = options;
  }

  /**
   * Holds commits until `stop`. Returns true once all earlier joins are delivered too. A split starts this wait again,
   * because the new shard acknowledges retries of the joins that this courier still has to deliver.
   */
  confirm(applied: number, shards: number): boolean {
    const { courier } = this.#options;
    if (this.#start?.shards !== shards) {
      // Until the courier has scanned the journal, every command would be held.
      if (!courier.hasDeliveredThrough(0)) return false;
      this.#start = { index: applied, shards };
      this.#hasBacklog = true;
    }
    this.#hasBacklog &&= !courier.hasDeliveredThrough(this.#start.index);
    return !this.#hasBacklog;
  }

  /** Called when leadership is lost. Gateways retry the held commands at the next leader. */
  stop(): void {
    const held = [...this.#byConversation.values()].flat();
    this.#byConversation.clear();
    this.#count = 0;
    this.#timer?.cancel();
    this.#start = this.#timer = undefined;
    for (const { responder, request } of held) responder.refused(request, REJECTIONS.unknown);
  }

  /** Returns the responder for an applied command, which is `responder` itself unless the commit must wait. */
  wrap(responder: Responder, command: Uint8Array, change: Change): Responder {
    if (this.#start === undefined) return responder;
    const { conversation, members, row, registers } = change;
    const mayWait =
      members !== undefined ||
      (this.#count > 0 && this.#byConversation.has(hex(conversation))) ||
      this.#options.courier.hasPending(commandCaller(command), conversation);
    if (!mayWait) return responder;
    const caller = Uint8Array.from(commandCaller(command));
    // A command that changes nothing may be the retry of a join.
    const mayBeOwnJoin =
      members?.some(({ user, joined }) => joined && sameBytes(user, caller)) ??
      (row === undefined && registers === undefined);
    const users = [caller, ...(members ?? []).map(({ user }) => user)];
    return {
      refused: (request, rejection) => responder.refused(request, rejection),
      onCommit: (request, reused) => {
        const response = { ...reused, key: Uint8Array.from(conversation) };
        this.#hold({ responder, request, response, caller, mayBeOwnJoin, users, ageMs: 0 });
      },
    };
  }

  onDelivered(conversation: Uint8Array): void {
    if (this.#count > 0) this.#release(hex(conversation));
  }

  #hold(commit: HeldCommit): void {
    const { responder, request, response, caller } = commit;
    const key = hex(response.key);
    const held = this.#byConversation.get(key) ?? [];
    const isFull = this.#count >= HELD_COMMITS_MAX;
    if (isFull) commit.users.length = 0;
    if (this.#isReady(commit) && !held.some((earlier) => sameBytes(earlier.caller, caller)))
      return responder.onCommit(request, response);
    if (isFull) return responder.refused(request, REJECTIONS.unknown);
    held.push(commit);
    this.#byConversation.set(key, held);
    this.#count++;
    this.#timer ??= this.#options.timers.after(SWEEP_MS, () => this.#sweep());
  }

  #release(key: string): void {
    const kept: HeldCommit[] = [];
    const waitingCallers = new Set<string>();
    for (const commit of this.#byConversation.get(key) ?? []) {
      const { responder, request, response, caller, ageMs } = commit;
      if (!waitingCallers.has(hex(caller)) && this.#isReady(commit))
        responder.onCommit(request, response);
      else if (ageMs >= OWN_WAIT_MS) responder.refused(request, LATE);
      else {
        waitingCallers.add(hex(caller));
        kept.push(commit);
        continue;
      }
      this.#count--;
    }
    if (kept.length === 0) this.#byConversation.delete(key);
    else this.#byConversation.set(key, kept);
  }

  #isReady({ response, caller, mayBeOwnJoin, users, ageMs }: HeldCommit): boolean {
    const isPending = (user: Uint8Array): boolean =>
      this.#options.courier.hasPending(user, response.key);
    users.length = ageMs >= OTHERS_WAIT_MS ? 0 : users.findLastIndex(isPending) + 1;
    return users.length === 0 && !(mayBeOwnJoin && isPending(caller));
  }

  #sweep(): void {
    for (const [key, held] of this.#byConversation) {
      for (const commit of held) commit.ageMs += SWEEP_MS;
      this.#release(key);
    }
    const { timers } = this.#options;
    this.#timer = this.#count > 0 ? timers.after(SWEEP_MS, () => this.#sweep()) : undefined;
  }
}
