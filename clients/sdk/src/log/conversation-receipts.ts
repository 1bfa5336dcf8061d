/**
 * A conversation's delivery and read markers. Other users' markers drive the check marks on the current user's
 * messages. The server's copy of the current user's markers determines what this device still needs to report. Markers
 * never move backward, except when a new epoch starts.
 */
import type {
  ConversationResource,
  ReceiptsFrame,
  Sequence,
  UserId,
} from '../protocol/contract.ts';

export interface Watermarks {
  /** In a direct conversation, the other user's marker. In a group, the newest message from this user that all recipients have received. */
  readonly delivered: Sequence;
  readonly read: Sequence;
}

interface ReceiptCounts {
  readonly of: number;
  readonly queued: number;
  readonly delivered: number;
  readonly read: number;
}

const COUNTS_MAX = 128;
const NONE: Watermarks = { delivered: 0, read: 0 };

export class ConversationReceipts {
  #others: Watermarks = NONE;
  #reported: Watermarks = NONE;
  /** Receipt counts for the current user's most recent messages in a group, keyed by sequence number. */
  readonly #counts = new Map<Sequence, ReceiptCounts>();

  get watermarks(): Watermarks {
    return this.#others;
  }

  /** The server's copy of the current user's markers. If the local markers are ahead of these, they need to be reported. */
  get reported(): Watermarks {
    return this.#reported;
  }

  getCounts(sequence: Sequence): ReceiptCounts | undefined {
    return this.#counts.get(sequence);
  }

  take(frame: ReceiptsFrame): void {
    if (frame.me !== undefined)
      this.setReported(frame.me.deliveredThrough ?? 0, frame.me.readThrough ?? 0);
    if (frame.peer !== undefined)
      this.advance(frame.peer.deliveredThrough ?? 0, frame.peer.readThrough ?? 0);
    for (const each of frame.counts ?? []) {
      const { sequence, of = 0, queued = 0, delivered = 0, read = 0 } = each;
      this.#counts.set(sequence, { of, queued, delivered, read });
      if (this.#counts.size > COUNTS_MAX)
        this.#counts.delete(this.#counts.keys().next().value ?? 0);
      if (of > 0) this.advance(delivered >= of ? sequence : 0, read >= of ? sequence : 0);
    }
  }

  /** Advances the other users' markers. A read message also counts as delivered. */
  advance(delivered: Sequence, read: Sequence): void {
    const held = this.#others;
    const next = {
      read: Math.max(held.read, read),
      delivered: Math.max(held.delivered, delivered, read),
    };
    if (next.read !== held.read || next.delivered !== held.delivered) this.#others = next;
  }

  /** Records this user's markers as reported by the server. */
  setReported(delivered: Sequence, read: Sequence): void {
    this.#reported = {
      delivered: Math.max(this.#reported.delivered, delivered),
      read: Math.max(this.#reported.read, read),
    };
  }

  reset(): void {
    this.#others = NONE;
    this.#reported = NONE;
  }
}

/** Returns the members who could not decrypt one of this user's messages, although their read markers may cover it. */
export function findUndecrypting(
  { undecrypted = [] }: ConversationResource,
  sequence: Sequence,
  me: UserId,
): Set<UserId> {
  return new Set(
    undecrypted.flatMap(({ userId, from, through }) =>
      userId !== me && from <= sequence && sequence <= through ? [userId] : [],
    ),
  );
}
