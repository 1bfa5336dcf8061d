/**
 * The replicas of one shard as standalone logs, driven the same way a store's main loop would drive them. Their disks
 * have zero latency.
 */
import type { Index, ReplicaId, Term } from '../../../core/ids.ts';
import { seededRandom } from '../../../core/testing/seeded-random.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { FrameWriter } from '../../../storage-engine/wal/frame.ts';
import type { Message } from '../../consensus/message.ts';
import type { RaftShardLog, RaftShardLogOptions } from '../log/raft-shard-log.ts';
import type { ShardLogEntry } from '../log/shard-log.ts';
import { LAN_TICKS } from '../store-options.ts';

export const UNCOMMITTED_BYTES_MAX: number = 4 * 1024 * 1024;
const STEP_MS = 5;

export interface GroupMember {
  readonly id: ReplicaId;
  readonly log: RaftShardLog;
  readonly applied: ShardLogEntry[];
  /** Read results, keyed by request context. Undefined means that the read was rejected. */
  readonly reads: Map<number, number | undefined>;
  /** The terms reported by `onLeadershipChange`. */
  readonly terms: number[];
  isApplying: boolean;
}

/** `isDeaf` returns true if the replica should only receive data that it has requested. */
export type LogFactory = (options: RaftShardLogOptions, isDeaf: () => boolean) => RaftShardLog;

export class LogGroup {
  readonly time: VirtualTime = new VirtualTime();
  readonly members: GroupMember[] = [];
  /** These replicas are partitioned from all others in both directions. */
  readonly deaf: Set<ReplicaId> = new Set();
  readonly #inFlight: Message[] = [];

  start(replicas: number, newLog: LogFactory): this {
    const voters = Array.from({ length: replicas }, (_, i) => (i + 1) as ReplicaId);
    for (const id of voters) this.members.push(this.#member(id, voters, newLog));
    this.time.every(LAN_TICKS.tickMs, () => this.members.forEach(({ log }) => log.tick()));
    this.time.every(STEP_MS, () => this.#turn());
    for (const { log } of this.members) log.campaign();
    return this;
  }

  async until(isSo: () => boolean): Promise<void> {
    for (let passed = 0; !isSo(); passed += STEP_MS) {
      if (passed > 30_000) throw new Error('not so after 30 s');
      await this.time.advance(STEP_MS);
    }
  }

  /** Returns the current owner, ignoring partitioned replicas. */
  async waitForOwner(): Promise<GroupMember> {
    for (;;) {
      const owner = this.members.find(({ id, log }) => log.isReady && !this.deaf.has(id));
      if (owner !== undefined) return owner;
      await this.until(() => this.members.some(({ id, log }) => log.isReady && !this.deaf.has(id)));
    }
  }

  #member(id: ReplicaId, voters: readonly ReplicaId[], newLog: LogFactory): GroupMember {
    const [index, term] = [0 as Index, 0 as Term];
    const random = seededRandom(id);
    const reads = new Map<number, number | undefined>();
    const terms: number[] = [];
    const options: RaftShardLogOptions = {
      ...LAN_TICKS,
      shard: 0,
      id,
      random: () => random.unit(),
      uncommittedBytesMax: UNCOMMITTED_BYTES_MAX,
      keptBytes: 4 << 20,
      restored: {
        hard: { term, vote: 0 as ReplicaId, commit: index },
        snapshot: { index, term, configuration: { voters, outgoing: [], learners: [] } },
        entries: [],
        applied: index,
        isSuspect: false,
      },
      events: {
        onRead: (context, at) => void reads.set(context, at),
        onLeadershipChange: (leaderTerm) => void terms.push(leaderTerm),
      },
      send: (_, messages) => void this.#inFlight.push(...messages),
      sendState: () => undefined,
      onTransition: () => undefined,
    };
    const log = newLog(options, () => this.deaf.has(id));
    return { id, log, applied: [], reads, terms, isApplying: true };
  }

  #turn(): void {
    for (const message of this.#inFlight.splice(0))
      if (!this.deaf.has(message.from) && !this.deaf.has(message.to))
        this.members[message.to - 1]?.log.step(message);
    for (const { log, applied, isApplying } of this.members) {
      if (log.hasEffects()) log.collect(new FrameWriter());
      log.onSubmitted();
      log.onDurable();
      log.notifyPersisted();
      while (isApplying && applied.length < log.committed)
        applied.push(log.getEntry(applied.length + 1));
      log.reportApplied(applied.length);
    }
  }
}
