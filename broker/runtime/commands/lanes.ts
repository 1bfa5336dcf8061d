/**
 * Queues for commands that are waiting for state. A conversation or user has a queue only while some of its state is
 * loading. Later commands queue behind earlier ones, which preserves arrival order per conversation, and therefore per
 * outbox.
 */
import { IdMap } from '../../../core/collections/id-map.ts';
import type { Responder } from './pending-responses.ts';

/** The maximum number of waiting commands per conversation. A session has at most 32 sends in flight per conversation. */
const LANE_COMMANDS_MAX = 1024;

export interface QueuedCommand {
  command: Uint8Array;
  /** How much of the budget the command uses. */
  readonly bytes: number;
  answerer: Responder;
  readonly request: number;
  /** True if `command` is a marker update that has already been filled in or does not need to be. */
  isCompleted: boolean;
}

export class Lane {
  readonly key: Uint8Array;
  readonly #queue: QueuedCommand[] = [];
  #head = 0;

  constructor(key: Uint8Array) {
    this.key = key;
  }

  get size(): number {
    return this.#queue.length - this.#head;
  }
  get first(): QueuedCommand | undefined {
    return this.#queue[this.#head];
  }
  /** Returns false if the lane is full. */
  push(held: QueuedCommand): boolean {
    if (this.size >= LANE_COMMANDS_MAX) return false;
    this.#queue.push(held);
    return true;
  }
  shift(): void {
    this.#head++;
  }
}

export class Lanes {
  readonly #lanes = new IdMap<Lane>();

  get size(): number {
    return this.#lanes.size;
  }
  get(key: Uint8Array): Lane | undefined {
    return this.#lanes.size === 0 ? undefined : this.#lanes.get(key);
  }
  open(key: Uint8Array): Lane {
    const lane = new Lane(key.slice());
    this.#lanes.set(lane.key, lane);
    return lane;
  }
  /** If a load finished late, the key may already have a newer lane. Do not delete that one. */
  close(lane: Lane): void {
    if (this.#lanes.get(lane.key) === lane) this.#lanes.delete(lane.key);
  }
  all(): Lane[] {
    return [...this.#lanes.values()];
  }
}
