/**
 * Faulty versions of server components that deliberately violate a guarantee. A run that uses one of them must fail,
 * which proves that the checker works. The one exception is a log that may append a send twice, like an engine that
 * retries. That behavior is valid, because the ShardLog contract allows it.
 */
import { hex } from '../../core/bytes.ts';
import { COMMAND_KIND, SEND_OFFSET, SendView, commandKind } from '../../core/commands/command.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import type { ConversationView, MyView } from '../../broker/conversation/contract.ts';
import { PackedConversationMachine } from '../../broker/conversation/machine.ts';
import type { RaftShardLog } from '../../broker/runtime/log/raft-shard-log.ts';
import type { AppendResult, ShardLogEntry, ShardLog } from '../../broker/runtime/log/shard-log.ts';
import type { ShardId } from '../../core/ids.ts';
import type {
  Disk,
  DiskFile,
  RecoveredShard,
  WalRecord,
  WalRecovery,
} from '../../storage-engine/contract.ts';
import { SimRandom } from './sim-random.ts';

/** The byte offset of the field that holds the previous send's sequence number. */
const AFTER_AT = 72;

/** Specifies which of a node's components to replace. */
export interface Mutant {
  /** In a cluster, only this node is affected. */
  readonly at?: number;
  readonly log?: (log: ShardLog) => ShardLog;
  readonly machine?: () => PackedConversationMachine;
  readonly recovery?: (recovery: WalRecovery) => WalRecovery;
  /** Wraps the disk that the WAL is written to. */
  readonly disk?: (disk: Disk) => Disk;
}

/** Appends a send twice with the same client sequence number. The send window can tell the duplicate apart from a new send. */
export function duplicatesSends(seed: number): Mutant {
  const random = new SimRandom(seed).fork('repeats');
  return { log: (log) => new FaultyLog(log, (sends) => sends.filter(() => random.chance(0.3))) };
}

/** Behaves as if the send window had forgotten which sends it already accepted. */
export function appliesTwice(seed: number): Mutant {
  const random = new SimRandom(seed).fork('twice');
  const again = (sends: readonly Uint8Array[]): Uint8Array[] =>
    sends
      .filter((send) => new SendView(send).bodyKind === BODY_KIND.message && random.chance(0.1))
      .map((send) => {
        const copy = send.slice();
        copy.set(random.uuid(), SEND_OFFSET.outbox);
        // Make the copy look like the first send from its outbox.
        copy.fill(0, AFTER_AT, AFTER_AT + 8);
        return copy;
      });
  return { log: (log) => new FaultyLog(log, again) };
}

/** Applies proposals out of order, but responds as if they were applied in order. */
export function reorders(): Mutant {
  return { log: (log) => new ReorderingLog(log, () => []) };
}

/** Rejects writes while any follower is down. No data is lost, and the writes succeed once the follower returns. */
export function needsAllReplicas(): Mutant {
  return {
    log: (log) =>
      withOverrides(log, {
        append: (payloads) =>
          (log as RaftShardLog).status.followers.every(({ isActive }) => isActive)
            ? log.append(payloads)
            : { ok: false, why: 'handing_over' },
      }),
  };
}

/** Acknowledges data that is not on disk, because half of its syncs are no-ops. */
export function acknowledgesUnsynced(seed: number): Mutant {
  const random = new SimRandom(seed).fork('syncs');
  const lying = (file: DiskFile): DiskFile =>
    withOverrides(file, { sync: () => (random.chance(0.5) ? file.sync() : undefined) });
  return {
    disk: (disk) =>
      withOverrides(disk, { open: (path, options) => lying(disk.open(path, options)) }),
  };
}

/** Loses the last entry of each shard on every startup. */
export function losesTail(): Mutant {
  return { recovery: (recovery) => mapLogs(recovery, (log) => log.slice(0, -1)) };
}

/** Swaps the order of two adjacent entries on every startup. */
export function replaysOutOfOrder(): Mutant {
  const swapped = (log: readonly WalRecord[]): readonly WalRecord[] => {
    const i = log.findIndex((record, at) => isSend(record) && isSend(log[at + 1]));
    const [a, b] = [log[i], log[i + 1]];
    if (a === undefined || b === undefined) return log;
    return log.with(i, { ...a, payload: b.payload }).with(i + 1, { ...b, payload: a.payload });
  };
  return { recovery: (recovery) => mapLogs(recovery, swapped) };
}

/** Makes the read and delivery markers that are reported to members move backward. */
export function regressesMarkers(seed: number): Mutant {
  const random = new SimRandom(seed).fork('marks');
  const lower = (me: MyView): MyView =>
    random.chance(0.3) ? { ...me, readThrough: 0, deliveredThrough: 0 } : me;
  return {
    machine: () =>
      new FaultyMachine((view) => ({
        me: (user) => {
          const me = view.me(user);
          return me === undefined ? undefined : lower(me);
        },
      })),
  };
}

/** Makes the row planner treat former members as current members. */
export function deliversToFormerMembers(): Mutant {
  const known = new Map<string, Map<string, Uint8Array>>();
  return {
    machine: () =>
      new FaultyMachine((view) => ({
        forEachMember: (each) => {
          const id = hex(view.conversation);
          const before = known.get(id) ?? new Map<string, Uint8Array>();
          known.set(id, before);
          const present = new Set<string>();
          view.forEachMember((user, role) => {
            present.add(hex(user));
            before.set(hex(user), user.slice());
            return each(user, role);
          });
          for (const [name, user] of before) if (!present.has(name)) each(user, 0);
        },
      })),
  };
}

/** Logs a delete but leaves the message unchanged. */
export function servesDeletedText(): Mutant {
  return { machine: () => new NonErasingMachine(() => ({ overlayCount: 0 })) };
}

class FaultyLog implements ShardLog {
  readonly #log: ShardLog;
  readonly #more: (sends: readonly Uint8Array[]) => readonly Uint8Array[];

  constructor(log: ShardLog, more: (sends: readonly Uint8Array[]) => readonly Uint8Array[]) {
    this.#log = log;
    this.#more = more;
  }

  get isReady(): boolean {
    return this.#log.isReady;
  }
  get isFollowing(): boolean {
    return this.#log.isFollowing;
  }
  get committed(): number {
    return this.#log.committed;
  }

  append(payloads: readonly Uint8Array[]): AppendResult {
    const sends = payloads.filter((payload) => commandKind(payload) === COMMAND_KIND.send);
    const more = this.#more(sends).map((send) => send.slice());
    return this.#log.append([...payloads, ...more]);
  }
  getEntry(index: number): ShardLogEntry {
    return this.#log.getEntry(index);
  }
  reportApplied(index: number): void {
    this.#log.reportApplied(index);
  }
  readIndex(context: number): boolean {
    return this.#log.readIndex(context);
  }
}

class ReorderingLog extends FaultyLog {
  override append(payloads: readonly Uint8Array[]): AppendResult {
    const isAllSends = payloads.every((payload) => commandKind(payload) === COMMAND_KIND.send);
    return super.append(isAllSends ? payloads.toReversed() : payloads);
  }
}

type ViewMutation = (view: ConversationView) => Partial<ConversationView>;

class FaultyMachine extends PackedConversationMachine {
  readonly #weaken: ViewMutation;

  constructor(weaken: ViewMutation) {
    super();
    this.#weaken = weaken;
  }

  override view(conversation: Uint8Array): ConversationView | undefined {
    const view = super.view(conversation);
    if (view === undefined) return undefined;
    return withOverrides(view, this.#weaken(view));
  }
}

class NonErasingMachine extends FaultyMachine {
  override apply(
    index: number,
    command: Uint8Array,
  ): ReturnType<PackedConversationMachine['apply']> {
    const applied = super.apply(index, command);
    if (applied.overlay?.erased !== true) return applied;
    return { ...applied, overlay: { ...applied.overlay, erased: false } };
  }
}

/** Returns the same object with some members replaced. */
function withOverrides<T extends object>(whole: T, weak: Partial<T>): T {
  return new Proxy(whole, {
    get: (target, name): unknown => {
      const from = name in weak ? weak : target;
      const value: unknown = Reflect.get(from, name, from);
      return typeof value === 'function' ? (value.bind(from) as unknown) : value;
    },
  });
}

function isSend(record: WalRecord | undefined): boolean {
  return (
    record !== undefined &&
    record.payload[0] === 1 &&
    commandKind(record.payload) === COMMAND_KIND.send
  );
}

function mapLogs(
  recovery: WalRecovery,
  change: (log: readonly WalRecord[]) => readonly WalRecord[],
): WalRecovery {
  const shards = new Map<ShardId, RecoveredShard>();
  for (const [shard, remains] of recovery.shards)
    shards.set(shard, { ...remains, log: change(remains.log) });
  return { ...recovery, shards };
}
