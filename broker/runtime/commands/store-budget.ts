/**
 * Limits a store's in-flight work: the total size of commands that are waiting for a response, and the total size of
 * rows that are waiting to be flushed. Commands over the limits are rejected before they are proposed, so that a slow
 * disk applies backpressure to senders instead of exhausting memory.
 */
import { COMMAND_KIND, SendView, commandKind } from '../../../core/commands/command.ts';
import { BODY_KIND } from '../../../core/commands/row.ts';
import type { RejectionKind } from './rejections.ts';
import { decodeCommand } from '../../../core/commands/command-codec.ts';

/** The memory overhead of an in-flight command, in addition to its own bytes. */
const COMMAND_OVERHEAD_BYTES = 256;

interface StoreBudgetOptions {
  readonly shards: number;
  readonly shardBytesMax: number;
  readonly storeBytesMax: number;
  /**
   * The total size of the rows waiting to be flushed. A value above `unflushedBytesMax` means that the state store
   * cannot keep up with the log.
   */
  readonly unflushedBytes: () => number;
  readonly unflushedBytesMax: number;
}

export class StoreBudget {
  readonly #options: StoreBudgetOptions;
  readonly #shards: number[];
  #bytes = 0;
  /** Set by the WAL when free space drops below its minimum. */
  isDiskLow = false;
  /** True while the store is shutting down. */
  isDraining = false;
  readonly refused: Partial<Record<RejectionKind, number>> = {};

  constructor(options: StoreBudgetOptions) {
    this.#options = options;
    this.#shards = Array.from({ length: options.shards }, () => 0);
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Returns the reason for rejecting the command, or undefined if it is accepted. `release` must be called for each
   * accepted command.
   */
  tryAcquire(shard: number, command: Uint8Array): RejectionKind | undefined {
    if (this.isDraining) return 'draining';
    if (this.isDiskLow && !isAllowedOnLowDisk(command)) return 'lowDisk';
    const bytes = command.length + COMMAND_OVERHEAD_BYTES;
    const { shardBytesMax, storeBytesMax } = this.#options;
    if ((this.#shards[shard] ?? 0) + bytes > shardBytesMax) return 'overloaded';
    if (this.#bytes + bytes > storeBytesMax) return 'storeOverloaded';
    if (this.isBehind && !isAllowedOnLowDisk(command)) return 'behind';
    this.#add(shard, bytes);
    return undefined;
  }

  /** Resets to false when the current flush finishes, because the next flush picks up all pending rows. */
  get isBehind(): boolean {
    return this.#options.unflushedBytes() > this.#options.unflushedBytesMax;
  }

  /** Counts one of the store's own commands against the budget. These commands are never rejected. */
  charge(shard: number, commandBytes: number): void {
    this.#add(shard, commandBytes + COMMAND_OVERHEAD_BYTES);
  }

  release(shard: number, commandBytes: number): void {
    this.#add(shard, -(commandBytes + COMMAND_OVERHEAD_BYTES));
  }

  countRejection(kind: RejectionKind): void {
    this.refused[kind] = (this.refused[kind] ?? 0) + 1;
  }

  #add(shard: number, bytes: number): void {
    this.#shards[shard] = (this.#shards[shard] ?? 0) + bytes;
    this.#bytes += bytes;
  }
}

/**
 * Whether a command is still accepted when the disk is nearly full. Allowed commands are those that free up space
 * (deletes), those that protect users or keep logs consistent (removals, blocks, session revocations, and joins being
 * forwarded to account logs), and those that are small and infrequent (such as markers, which gateways coalesce). New
 * content and new members are rejected.
 */
export function isAllowedOnLowDisk(command: Uint8Array): boolean {
  switch (commandKind(command)) {
    case COMMAND_KIND.send:
      return new SendView(command).bodyKind === BODY_KIND.delete;
    case COMMAND_KIND.manageMembers: {
      const decoded = decodeCommand(command);
      return 'change' in decoded && decoded.change !== 'added';
    }
    case COMMAND_KIND.upsertGroup:
    case COMMAND_KIND.createDirect:
    case COMMAND_KIND.createGroup:
    case COMMAND_KIND.openGroupDm:
    case COMMAND_KIND.addMembers:
    case COMMAND_KIND.updateConversation:
      return false;
    default:
      return true;
  }
}
