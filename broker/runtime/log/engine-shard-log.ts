/**
 * A ShardLog that an engine can keep. While the shard's own replicas keep it, this is the RaftShardLog that it
 * extends. On an engine, the chain there (engine-stay.ts) takes the place of votes and majorities, and all else goes
 * on: the log on the disk, entries and state for other replicas, members, handing over.
 */
import type { Index } from '../../../core/ids.ts';
import type { FrameWriter } from '../../../storage-engine/wal/frame.ts';
import { isJoint } from '../../consensus/configuration.ts';
import type { ConfigurationTarget } from '../../consensus/contract.ts';
import {
  encodeKeeper,
  eraOf,
  firstTermOf,
  isEngineEra,
  isEngineTerm,
} from '../../consensus/keeper.ts';
import type { Keeper, Message, SnapshotDescriptor } from '../../consensus/message.ts';
import { isQuorum } from '../../consensus/quorum.ts';
import type { ChainFault } from './chain-reader.ts';
import type { EngineLine } from './engine-line.ts';
import { EngineStay, type EngineStayParts } from './engine-stay.ts';
import { RaftShardLog, type RaftShardLogOptions } from './raft-shard-log.ts';
import type { AppendResult, ShardLogEvents } from './shard-log.ts';

/** own: no engine keeps the log. away: it cannot be used for now. */
export type EngineState = 'own' | 'well' | 'away' | ChainFault;

/** What the shards of a store share. */
export interface EngineAccess extends Pick<EngineStayParts, 'hearsMost' | 'isBehind' | 'arm'> {
  /** The address that counts here for the one that the log names. */
  readonly urlFor: (named: string) => string;
  /** Each `take` is followed by one `giveBack`. */
  readonly take: (url: string) => EngineLine;
  readonly giveBack: (url: string) => void;
  readonly failed: (shard: number, fault: ChainFault) => void;
}

export interface EngineShardLogOptions extends RaftShardLogOptions {
  readonly engines: EngineAccess;
}

export class EngineShardLog extends RaftShardLog {
  readonly #options: EngineShardLogOptions;
  #stay: EngineStay | undefined;
  /** Its reads have yet to be refused. */
  #ended: EngineStay | undefined;
  #isSilent: boolean;
  /** The word to the heir, until the engine has all entries: its claim would cut them off. */
  #handOver: Message | undefined;
  #readBefore = 0;

  constructor(options: EngineShardLogOptions) {
    super({ ...options, events: termByTerm(options.events) });
    this.#options = options;
    this.#isSilent = options.restored.isSuspect;
  }

  /** As of the last committed entry. */
  get keeper(): Keeper {
    const { keepers, commit } = this.raft.log;
    return keepers.at(commit);
  }

  get engineState(): EngineState {
    const stay = this.#stay;
    if (stay === undefined || !isEngineEra(this.keeper.era)) return 'own';
    return stay.line.trouble === undefined ? (stay.fault ?? 'well') : 'away';
  }

  get isEngineAway(): boolean {
    const state = this.engineState;
    return state === 'away' || state === 'lost';
  }

  /** Of the records that this process has written to engines or taken from them. Only rises. */
  get readBytes(): number {
    return this.#readBefore + (this.#stay?.readBytes ?? 0);
  }

  /** `keeper` is that of a state which is kept elsewhere: the records that it contains may go. */
  async trimEngine({ era, position }: Keeper): Promise<void> {
    const stay = this.#stay;
    if (stay?.era !== era || position === 0) return;
    await (await stay.line.opened()).trim(this.shard, position);
  }

  /**
   * Ends the era, if this replica leads it: the log goes to the engine, behind the position, or without one back to
   * its replicas. False = not now.
   */
  move(to: Omit<Keeper, 'era'> | undefined): boolean {
    const { log, term, leadership } = this.raft;
    const isSettled = !isJoint(log.configuration) && log.configurationIndex <= log.commit;
    if (!this.isReady || this.#isMoving || !isSettled || leadership?.transferee !== 0) return false;
    if (isEngineTerm(term) === (to !== undefined) || !this.#hasWellMajority) return false;
    leadership.nameKeeper(encodeKeeper({ url: '', position: 0, ...to, era: eraOf(term) + 1 }));
    return true;
  }

  override snapshotAt(index: number, term: number): SnapshotDescriptor {
    const keeper = this.raft.log.keepers.at(index);
    const at = super.snapshotAt(index, term);
    return keeper.era === 0 ? at : { ...at, keeper };
  }

  override append(payloads: readonly Uint8Array[]): AppendResult {
    return this.#isMoving ? { ok: false, why: 'handing_over' } : super.append(payloads);
  }

  /** Once a move is in the log, the next era may begin elsewhere without a majority noticing. */
  override readIndex(context: number): boolean {
    if (this.#isMoving) return false;
    if (!isEngineTerm(this.raft.term)) return super.readIndex(context);
    return this.isReady && this.#stay?.reads.add(context) === true;
  }

  override reconfigure(target: ConfigurationTarget): void {
    if (!this.#isMoving) super.reconfigure(target);
  }

  override retire(): void {
    super.retire();
    this.close();
  }

  /** It reads and writes no engine any more. */
  close(): void {
    this.#isSilent = true;
    this.#endStay();
  }

  override tick(): void {
    this.#stay?.tick();
    this.#review();
    super.tick();
  }

  override campaign(): void {
    this.#review();
    super.campaign();
  }

  override step(message: Message): void {
    if (isEngineTerm(message.term)) {
      // Only a version that knows no engines asks for votes in such a term.
      if (message.kind === 'vote' || message.kind === 'pre-vote') return;
      if (message.kind === 'timeout-now' && message.term === this.raft.term) this.#stay?.inherit();
    }
    super.step(message);
  }

  override hasEffects(): boolean {
    if (super.hasEffects()) return true;
    return this.#stay?.reads.hasWork === true || (this.#ended !== undefined && !this.#isSilent);
  }

  override collect(frame: FrameWriter): boolean {
    this.#review();
    const hasWritten = super.collect(frame);
    if (this.#ended !== undefined) this.#answer(this.#ended);
    this.#ended = undefined;
    if (this.#stay !== undefined) this.#answer(this.#stay);
    if (this.#handOver !== undefined) this.#handOverIfDue(this.#handOver);
    return hasWritten;
  }

  protected override send(messages: readonly Message[]): void {
    if (this.#stay === undefined || !this.#stay.isOwner) return super.send(messages);
    this.#handOver = messages.find(({ kind }) => kind === 'timeout-now') ?? this.#handOver;
    super.send(messages.filter(({ kind }) => kind !== 'timeout-now'));
  }

  #handOverIfDue(message: Message): void {
    const { log, leadership } = this.raft;
    const isWanted = leadership?.transferee === message.to;
    if (isWanted && log.commit < log.last) return;
    this.#handOver = undefined;
    if (isWanted) super.send([message]);
  }

  #answer({ reads }: EngineStay): void {
    if (!reads.hasWork) return;
    for (const { context, index } of reads.take(this.raft.log.commit))
      this.#options.events.read(context, index);
  }

  /** This replica leads an era whose end is in its log. */
  get #isMoving(): boolean {
    const { log, term, role } = this.raft;
    return role === 'leader' && log.keepers.endOf(term) !== Infinity;
  }

  /** Without one, a log that came back to its replicas could elect nobody. */
  get #hasWellMajority(): boolean {
    const { id, configuration, followers } = this.status;
    const well = followers.filter(({ isActive, state }) => isActive && state === 'replicate');
    return isQuorum(configuration, (voter) => voter === id || well.some((one) => one.id === voter));
  }

  /** Follows the keeper that the log names. */
  #review(): void {
    const { current } = this.raft.log.keepers;
    if ((current.era === 0 && this.#stay === undefined) || this.#isSilent) return;
    const { keeper } = this;
    // A move that is not known to be committed may be so all the same, which the engine would show.
    const engine = isEngineEra(keeper.era) || !isEngineEra(current.era) ? keeper : current;
    const { engines } = this.#options;
    const url = engines.urlFor(engine.url);
    const stay = this.#stay;
    if (stay !== undefined && (stay.era !== engine.era || (stay.url !== url && !stay.isOwner)))
      this.#endStay();
    if (isEngineEra(engine.era))
      this.#stay ??= new EngineStay({
        ...this.#options,
        ...engines,
        era: engine.era,
        url,
        raft: this.raft,
        line: engines.take(url),
        failed: (fault) => engines.failed(this.shard, fault),
      });
    if (!isEngineEra(keeper.era)) this.#comeBack(keeper.era);
    this.#stay?.drive();
  }

  /** The log is with its replicas again, who have to elect. */
  #comeBack(era: number): void {
    const { raft } = this;
    const { log } = raft;
    const hasLed = raft.role === 'leader';
    const isDue = eraOf(raft.term) < era;
    // The owner first answers all that it took.
    if (isDue && hasLed && log.appliedIndex < log.commit) return;
    if (isDue) raft.decided(firstTermOf(era), 'follower');
    const next = log.termAt((log.commit + 1) as Index);
    if (next !== undefined && eraOf(next) < era) log.dropUncommitted();
    if (isDue && hasLed) raft.campaign();
  }

  #endStay(): void {
    const stay = this.#stay;
    if (stay === undefined) return;
    stay.end();
    this.#readBefore += stay.readBytes;
    this.#options.engines.giveBack(stay.url);
    this.#ended = stay;
    this.#stay = undefined;
  }
}

/** On an engine one turn can take a replica from leading one term to leading another. The first has ended all the same. */
function termByTerm(events: ShardLogEvents): ShardLogEvents {
  let led = 0;
  return {
    read: (context, index) => events.read(context, index),
    leadershipChanged: (leaderTerm) => {
      if (led !== 0 && leaderTerm !== 0) events.leadershipChanged(0);
      led = leaderTerm;
      events.leadershipChanged(leaderTerm);
    },
  };
}
