/** The messages that wait in memory for a member to read them. The saved position stays before them, so a crash loses none. */
import { NO_ID } from '../../core/commands/command.ts';
import { decodeUuid } from '../../core/ids.ts';
import { getMemberKey, type Member } from './unread-store.ts';

export interface Wait {
  readonly sequence: number;
  readonly timeMs: number;
  /** The journal position from which a replay finds the message. */
  readonly since: number;
  readonly dueMs: number;
  /** The devices that still need a decision. Undefined means all devices, and empty means that only the count waits. */
  readonly devices?: readonly string[];
  readonly isThreadOnly?: boolean;
  /** True if the wait repeats a failed check of the member's notified messages. */
  readonly isRecheck?: boolean;
}

export interface WaitingMember extends Member {
  readonly waits: readonly Wait[];
}

/** Further messages are decided at once, and wait in the `deliveries` table. */
export const WAITS_MAX = 100_000;

export class Waits {
  readonly #members = new Map<string, WaitingMember & { readonly raw: Uint8Array }>();
  /** A split changes the result, and the child continues its parent's positions. */
  readonly #getShard: (conversation: Uint8Array) => number;
  #size = 0;
  #oldest: Map<number, number> | undefined;

  constructor(getShard: (conversation: Uint8Array) => number) {
    this.#getShard = getShard;
  }

  /** The number of waits that still fit. */
  get room(): number {
    return WAITS_MAX - this.#size;
  }

  get(member: Member): readonly Wait[] {
    return this.#members.get(getMemberKey(member))?.waits ?? [];
  }

  set({ user, conversation }: Member, waits: readonly Wait[]): void {
    const key = getMemberKey({ user, conversation });
    const known = this.#members.get(key);
    this.#size += waits.length - (known?.waits.length ?? 0);
    this.#oldest = undefined;
    if (waits.length === 0) this.#members.delete(key);
    else
      this.#members.set(key, {
        user,
        conversation,
        waits,
        raw: known?.raw ?? decodeUuid(conversation) ?? NO_ID,
      });
  }

  /** A due member's waits are decided together, because the newest message supersedes the others. */
  listDue(shards: ReadonlySet<number>, nowMs: number): readonly WaitingMember[] {
    return [...this.#members.values()].filter(
      ({ raw, waits }) =>
        waits.some(({ dueMs }) => dueMs <= nowMs) && shards.has(this.#getShard(raw)),
    );
  }

  getOldestSince(shard: number): number | undefined {
    if (this.#oldest === undefined) {
      this.#oldest = new Map();
      for (const { raw, waits } of this.#members.values()) {
        const own = this.#getShard(raw);
        for (const { since } of waits)
          this.#oldest.set(own, Math.min(since, this.#oldest.get(own) ?? since));
      }
    }
    return this.#oldest.get(shard);
  }

  /** Discards the waits of the other shards. Returns whether there were any. */
  retain(isKept: (shard: number) => boolean): boolean {
    const before = this.#size;
    this.#oldest = undefined;
    for (const member of this.#members.values())
      if (!isKept(this.#getShard(member.raw))) this.set(member, []);
    return this.#size < before;
  }
}
