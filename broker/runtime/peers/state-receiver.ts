/**
 * The receiving end of one state transfer. It stages the parts in order and acknowledges them. It ignores a part that
 * follows a gap, and requests the missing parts when the sender probes after a disconnect.
 */
import { sameBytes } from '../../../core/bytes.ts';
import { STATE_FLAG } from '../../../core/wire/record-flags.ts';
import type { StagedMeta } from '../flush/shard-meta.ts';
import { checkPart } from './state-parts.ts';
import { CAN_RESUME, type PeerStateRecord } from './state-sender.ts';

interface StateReceiverOptions {
  /** The record that began the transfer. */
  readonly begin: PeerStateRecord;
  readonly send: (record: PeerStateRecord) => void;
  /** Queues the part for writing and calls `done` when it is durable. */
  readonly stage: (number: number, part: Uint8Array, done: () => void) => void;
  /** Queues the switch to the staged state. */
  readonly install: (staged: StagedMeta) => void;
}

export class StateReceiver {
  readonly #options: StateReceiverOptions;
  /** The number of records received in order after `begin`, and how many of those are durable. The last one is `end`. */
  #received = 0;
  #written = 0;
  /** True once the sender has probed, which shows that it has heard this store and will resend lost parts. */
  isResumable = false;

  constructor(options: StateReceiverOptions) {
    this.#options = options;
  }

  /** Whether the sender is waiting for this store's disk. */
  get isWriting(): boolean {
    return this.#written < this.#received;
  }

  owns({ peer, transfer }: PeerStateRecord): boolean {
    const { begin } = this.#options;
    return begin.peer === peer && begin.transfer === transfer;
  }

  /** Throws if the record is invalid. */
  receive({ flags, position, payload }: PeerStateRecord): void {
    const { begin, stage, install } = this.#options;
    if (flags === STATE_FLAG.probe) {
      this.isResumable = true;
      if (position > this.#received) this.respond(STATE_FLAG.resend, this.#received);
      else this.acknowledge();
    } else if (flags === STATE_FLAG.part && position === this.#received + 1) {
      checkPart(payload);
      this.#received++;
      stage(position, payload.slice(), () => this.onWritten());
    } else if (flags === STATE_FLAG.end && position === this.#received) {
      if (!sameBytes(payload, begin.payload))
        throw new RangeError('the transfer began and ended at different log positions');
      this.#received++;
      install({ parts: position, applied: begin.payload });
    }
  }

  /** Called when the next part is durable, and finally when the new state is in use. */
  onWritten(): void {
    this.#written++;
    this.acknowledge();
  }

  acknowledge(): void {
    this.respond(STATE_FLAG.written, this.#written);
  }

  respond(flags: number, position = 0): void {
    const { begin, send } = this.#options;
    send({ ...begin, flags, position, payload: CAN_RESUME });
  }
}
