/**
 * Loads the state that a command needs before it can be proposed or applied: its conversation or account, the row that
 * it changes, and the rows needed to fill in a marker update. A plain send to a conversation that is already in memory
 * takes a single lookup.
 */
import { EMPTY } from '../../../core/bytes.ts';
import type { Timers } from '../../../core/clock.ts';
import {
  COMMAND_KIND,
  commandKey,
  commandKind,
  isAccountCommand,
} from '../../../core/commands/command.ts';
import { BODY_KIND } from '../../../core/commands/row.ts';
import type { Tasks } from '../../../core/concurrency/tasks.ts';
import type { AccountMachine } from '../../account/contract.ts';
import {
  THREAD_INDEX_TARGET,
  type ConversationMachine,
  type RowTally,
} from '../../conversation/contract.ts';
import { toExtent, type BlockReads } from '../rows/block-reads.ts';
import type { HotTail } from '../rows/hot-tail.ts';
import type { Overlays } from '../rows/overlays.ts';
import type { QueuedCommand } from './lanes.ts';
import type { Residency } from './residency.ts';
import { THREAD_INDEX_SEQUENCE } from '../../conversation/thread-index.ts';
import { ArchiveError, ignoreArchiveError } from '../archive/archive-error.ts';
import { attachRows, detachRows, findAttachedRow } from './attached-rows.ts';

const BODY_KIND_AT = 56;
const BUSY_MS = 5;
const ARCHIVE_RETRY_MS = 250;
/** The maximum number of rows to load at a time while filling in a marker update. */
export const MARK_ROWS_AT_ONCE = 1024;

export interface CommandLoaderDependencies {
  readonly machine: ConversationMachine;
  readonly accounts: AccountMachine;
  readonly residency: Residency;
  readonly reads: BlockReads;
  readonly hotTail: HotTail;
  readonly overlays: Overlays;
  readonly tasks: Tasks;
  readonly timers: Timers;
}

type DoneCallback = (error?: unknown) => void;

export class CommandLoader {
  readonly #deps: CommandLoaderDependencies;

  constructor(deps: CommandLoaderDependencies) {
    this.#deps = deps;
  }

  /**
   * Returns the command, ready to be proposed and with any marker update filled in. Returns undefined if some state has
   * to be loaded first.
   */
  tryPrepare(command: Uint8Array): Uint8Array | undefined {
    const { machine, accounts } = this.#deps;
    const kind = commandKind(command);
    if (isAccountCommand(kind))
      return accounts.isResident(commandKey(command)) ? command : undefined;
    if (isShardCommand(kind)) return command;
    if (!machine.isResident(commandKey(command))) return undefined;
    if (kind === COMMAND_KIND.mark) return this.#tryCompleteMarker(command);
    if (!mayChangeRow(command)) return command;
    const { conversation, target } = machine.getPrerequisites(command);
    if (conversation || target !== 0) return undefined;
    return this.#deps.reads.archive.isConfigured ? this.#tryAttachTargets(command) : command;
  }

  /** Loads the first item that `tryPrepare` was missing. Call `tryPrepare` again afterward, because more may be missing. */
  load(held: QueuedCommand, done: DoneCallback): void {
    const { machine, accounts, residency, timers } = this.#deps;
    const { command } = held;
    const key = commandKey(command);
    if (isAccountCommand(commandKind(command))) residency.loadAccount(accounts, key, done);
    else if (!machine.isResident(key)) residency.loadConversation(machine, key, done);
    else if (commandKind(command) === COMMAND_KIND.mark) this.#loadMarkerRows(held, done);
    // Nothing is missing, so the command is waiting for earlier changes to be applied.
    else if (held.answerer !== NO_ANSWERER && this.canApply(command))
      timers.after(BUSY_MS, () => done());
    else this.#loadTarget(held, done);
  }

  /** Returns true if the state that a log entry needs is in memory. Marker updates in the log have already been filled in. */
  canApply(command: Uint8Array): boolean {
    const { machine, accounts } = this.#deps;
    const kind = commandKind(command);
    if (isAccountCommand(kind)) return accounts.isResident(commandKey(command));
    if (isShardCommand(kind)) return true;
    if (!machine.isResident(commandKey(command))) return false;
    return !mayChangeRow(command) || machine.getPrerequisites(detachRows(command)).target === 0;
  }

  /**
   * Call `canApply` again afterward. An entry lacks its archived rows only in unusual cases, such as a leader without an
   * archive. A committed entry cannot be rejected, so it then waits for the archive.
   */
  loadToApply(command: Uint8Array, done: DoneCallback): void {
    const { machine, timers } = this.#deps;
    const held = { command, bytes: 0, answerer: NO_ANSWERER, request: 0, isCompleted: true };
    this.load(held, (error) => {
      if (!(error instanceof ArchiveError)) return done(error);
      // The caller expects the conversation to be in memory.
      machine.pin(command);
      timers.after(ARCHIVE_RETRY_MS, () => {
        machine.unpin(command);
        done();
      });
    });
  }

  /** Calls `done` once the conversation is in memory, possibly before this method returns. */
  loadConversation(key: Uint8Array, done: () => void): void {
    const { machine, residency } = this.#deps;
    if (machine.isResident(key)) done();
    else residency.loadConversation(machine, key, done);
  }

  /** While an entry is blocked, prefetches state for the remaining entries in its batch, as far as memory allows. */
  prefetch(commands: Iterable<Uint8Array>): void {
    const { machine, accounts, residency } = this.#deps;
    let room = residency.aheadMax;
    for (const command of commands) {
      const kind = commandKind(command);
      const key = commandKey(command);
      if (isAccountCommand(kind)) {
        if (!accounts.isResident(key)) residency.loadAccount(accounts, key, noop);
      } else if (!isShardCommand(kind) && !machine.isResident(key)) {
        if (room-- <= 0) return;
        residency.loadConversation(machine, key, noop);
      }
    }
  }

  /** Pins the command's state in memory. The state is unpinned when the command's entry is applied. */
  pin(command: Uint8Array): void {
    const kind = commandKind(command);
    if (isAccountCommand(kind)) this.#deps.accounts.pin(commandKey(command));
    else if (!isShardCommand(kind)) this.#deps.machine.pin(command);
  }

  /** Unpins the state of a command that will not be applied. */
  unpin(command: Uint8Array): void {
    const kind = commandKind(command);
    if (isAccountCommand(kind)) this.#deps.accounts.unpin(commandKey(command));
    else if (!isShardCommand(kind)) this.#deps.machine.unpin(command);
  }

  unpinAccount(user: Uint8Array): void {
    this.#deps.accounts.unpin(user);
  }

  #tryCompleteMarker(command: Uint8Array): Uint8Array | undefined {
    const { machine, hotTail } = this.#deps;
    const range = machine.getMarkerScanRange(command);
    if (range === undefined) return command;
    const { from, to } = range;
    if (from >= to) return machine.completeMarker(command, undefined);
    const conversation = commandKey(command);
    const tail = hotTail.getTail(conversation);
    if (tail === undefined || from + 1 < tail.first) return undefined;
    const tally = machine.startTally(command);
    tally?.add(hotTail.getRows(conversation, from + 1, to));
    return machine.completeMarker(command, tally);
  }

  #loadMarkerRows(held: QueuedCommand, done: DoneCallback): void {
    const { machine, reads } = this.#deps;
    const range = machine.getMarkerScanRange(held.command);
    const view = machine.view(commandKey(held.command));
    const tally = machine.startTally(held.command);
    if (range === undefined || view === undefined || tally === undefined) {
      held.isCompleted = true;
      done();
      return;
    }
    const extent = toExtent(view);
    // Limitation: this blocks all other commands for the conversation for about one second per 100,000 rows.
    const scan = async (after: number, last: number, count: RowTally['add']): Promise<void> => {
      for (let from = after + 1; from <= last; from += MARK_ROWS_AT_ONCE)
        count(await reads.readRows(extent, from, Math.min(last, from + MARK_ROWS_AT_ONCE - 1)));
    };
    this.#runPinned('store.mark-rows', held.command, done, async () => {
      try {
        await scan(range.from, range.to, (rows) => tally.add(rows));
      } catch (error) {
        ignoreArchiveError(error);
        await scan(range.to - 1, range.to, (rows) => tally.skipTo(rows));
        await scan(range.to, extent.head, (rows) => tally.subtract(rows));
      }
      held.command = machine.completeMarker(held.command, tally);
      held.isCompleted = true;
    });
  }

  /** Replicas archive independently, so the entry carries its targets even if this replica still stores them. */
  #tryAttachTargets(command: Uint8Array): Uint8Array | undefined {
    const rows = this.#deps.machine.listTargetRows(command);
    return rows && attachRows(command, rows);
  }

  #loadTarget({ command: entry }: QueuedCommand, done: DoneCallback): void {
    const command = detachRows(entry);
    const { machine, reads, overlays } = this.#deps;
    const { target } = machine.getPrerequisites(command);
    const key = commandKey(command).slice();
    if (target === THREAD_INDEX_TARGET) {
      this.#runPinned('store.target', command, done, async () => {
        const [overlay = EMPTY] = await reads.readThreadIndexes([key], overlays);
        machine.loadTarget(key, { sequence: THREAD_INDEX_SEQUENCE, row: EMPTY, overlay });
      });
      return;
    }
    const view = machine.view(key);
    if (target === 0 || view === undefined) {
      done();
      return;
    }
    this.#runPinned('store.target', command, done, async () => {
      const extent = toExtent(view);
      const row =
        findAttachedRow(entry, target) ?? (await reads.readRows(extent, target, target))[0];
      const stored = await reads.readOverlays(extent, target, target);
      if (row === undefined) return;
      const overlay = (overlays.get(key, target) ?? stored.get(target))?.value ?? EMPTY;
      if (!machine.hasTarget(key, target))
        machine.loadTarget(key, { sequence: target, row, overlay });
    });
  }

  /** Pins the conversation while the work runs. Otherwise a store that is low on memory could evict and reload it forever. */
  #runPinned(
    name: string,
    command: Uint8Array,
    done: DoneCallback,
    work: () => Promise<void>,
  ): void {
    const { machine, tasks, timers } = this.#deps;
    machine.pin(command);
    const end: DoneCallback = (error) => {
      // `done` takes its own pin. Unpinning first would let a full cache evict the target that was just loaded.
      try {
        done(error);
      } finally {
        machine.unpin(command);
      }
    };
    const begin = (): void => {
      try {
        tasks.run(name, () => work().then(() => end(), end));
      } catch {
        // Too many tasks are running, so retry shortly. The number of commands waiting here cannot grow without limit,
        // because the budget caps the total number of commands.
        timers.after(BUSY_MS, begin);
      }
    };
    begin();
  }
}

/** Commands that apply to the shard itself do not need any state. */
function isShardCommand(kind: number): boolean {
  return kind >= COMMAND_KIND.shardSettings;
}

/** Returns true if the command may refer to an earlier row, which is the case for everything except plain messages. */
function mayChangeRow(command: Uint8Array): boolean {
  if (commandKind(command) !== COMMAND_KIND.send) return true;
  const bodyKind = command[BODY_KIND_AT];
  return bodyKind !== BODY_KIND.message && bodyKind !== BODY_KIND.sealed;
}

function noop(): void {
  // Nothing to do, because the caller only needed the state to be loaded.
}

const NO_ANSWERER = { onCommit: noop, refused: noop };
