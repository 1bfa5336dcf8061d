/**
 * Runs a script against replicas and records what they do. Each block has commands, a `----` line, the resulting output
 * and a blank line. `testdata/` has one script for each known class of bug.
 *
 *   replicas 1 2 3 [joiner=4] [uncommitted=100] …   initial voters, and a replica in no configuration
 *   tick 1 [10] · campaign 1 · propose 1 a b · configure 1 voters=1,2,3 [learners=4]
 *   read 1 7 · transfer 1 2 · forget 2 · unreachable 1 2 · snapshot 1 2 ok|failed
 *   turn 1         one take: queue writes, send ready messages, apply committed entries
 *   sync 1 [2]     make the oldest writes durable and send the messages waiting for them
 *   deliver 1->2 [append] [2] [copy]   deliver one message (oldest or second; `copy` keeps it queued)
 *   hand 1->2 term=1 after=1/1 commit=1 [2/1:a …]   inject an append that no replica sent
 *   drop 1->2 [append]             drop all matching messages
 *   settle [1 2]   run turns, syncs and deliveries until quiescent and followers know the commit index;
 *                  other messages stay queued
 *   cut 1->2 … · heal              messages on a cut link are lost
 *   crash 1 [kept] · restart 1 [suspect] · wipe 1 · flush 1 5
 *   lost 1 2       1 learns that 2 lost its disk · adopt 2 1   2 starts over from the flushed state of 1
 *   status [1 2] · log 1 · network
 *
 * An invariant violation is printed as `! rule`, as is an entry that two replicas apply differently.
 */
import { invariant, InvariantViolation } from '../../../core/invariant.ts';
import type { Index, ReplicaId, Term } from '../../../core/ids.ts';
import type { Effects, RaftLimits } from '../contract.ts';
import type { Entry, Message } from '../message.ts';
import { SimulatedReplica } from './simulated-replica.ts';
import { formatEffects, formatEntry, formatMessage, formatStatus } from './transcript-format.ts';
import type { Raft } from '../raft.ts';

const SETTLE_ROUNDS_MAX = 200;
const ELECTION_TICKS = 10;
const HEARTBEAT_TICKS = 2;

/** Returns the script with its output sections regenerated. */
export function runTranscript(script: string): string {
  const simulation = new ScriptedSimulation();
  const blocks = script.replaceAll('\r', '').split(/\n\n+/);
  return `${blocks.map((block) => runBlock(simulation, block)).join('\n\n')}\n`;
}

function runBlock(simulation: ScriptedSimulation, block: string): string {
  const lines = block.trimEnd().split('\n');
  const rule = lines.indexOf('----');
  if (rule < 0) return lines.join('\n');
  const commands = lines.slice(0, rule);
  const answers = commands.flatMap((line) => (line.startsWith('#') ? [] : simulation.run(line)));
  return [...commands, '----', ...(answers.length === 0 ? ['ok'] : answers)].join('\n');
}

type Arguments = readonly string[];

class ScriptedSimulation {
  readonly #replicas = new Map<number, SimulatedReplica>();
  #network: Message[] = [];
  readonly #cut = new Set<string>();
  /** The entry at each index, recorded by the first replica that applies it. */
  readonly #applied = new Map<number, string>();
  #lines: string[] = [];
  readonly #commands: Readonly<Record<string, (args: Arguments) => void>> = {
    replicas: (args) => this.#create(args),
    tick: ([id, count = '1']) => {
      for (let i = 0; i < Number(count); i++) this.#raft(id).tick();
    },
    campaign: ([id]) => this.#raft(id).campaign(),
    propose: ([id, ...texts]) => this.#answer(this.#raft(id).propose(texts.map(toBytes))),
    configure: ([id, ...rest]) => this.#configure(id, rest),
    read: ([id, context]) => this.#answer(this.#raft(id).readIndex(Number(context))),
    transfer: ([id, to]) => this.#raft(id).transferLeader(parseReplicaId(to)),
    forget: ([id]) => this.#raft(id).forgetLeader(),
    unreachable: ([id, to]) => this.#raft(id).reportUnreachable(parseReplicaId(to)),
    snapshot: ([id, to, how]) => this.#raft(id).reportSnapshot(parseReplicaId(to), how === 'ok'),
    turn: ([id]) => this.#turn(this.#replica(id), true),
    sync: ([id, count = '1']) => {
      for (let i = 0; i < Number(count); i++) this.#sync(this.#replica(id));
    },
    deliver: (args) => this.#deliverOne(args),
    drop: (args) => {
      const lost = this.#network.filter((message) => matchesFilter(message, args));
      this.#network = this.#network.filter((message) => !lost.includes(message));
      this.#lines.push(`dropped ${lost.length}`);
    },
    hand: (args) => this.#hand(parseAppend(args)),
    settle: (args) => this.#settle(args),
    cut: (args) => args.forEach((link) => void this.#cut.add(link)),
    heal: () => this.#cut.clear(),
    crash: ([id, kept = '0']) => this.#replica(id).crash(Number(kept)),
    restart: ([id, how]) => this.#replica(id).restart(how === 'suspect'),
    wipe: ([id]) => this.#replica(id).wipe(),
    lost: ([id, follower]) => {
      const index = this.#raft(id).forgetLog(parseReplicaId(follower));
      this.#lines.push(`${follower} needs state through ${index}`);
    },
    adopt: ([id, from]) => this.#replica(id).copyStateFrom(this.#replica(from)),
    flush: ([id, index]) => this.#replica(id).flush(Number(index) as Index),
    status: (args) => this.#status(args),
    log: ([id]) => this.#log(this.#replica(id)),
    network: () =>
      this.#network.forEach((message) => void this.#lines.push(formatMessage(message))),
  };

  run(line: string): string[] {
    this.#lines = [];
    const [name = '', ...args] = line.split(' ').filter((word) => word !== '');
    const command = this.#commands[name];
    if (command === undefined) return [`? ${name}`];
    try {
      command(args);
    } catch (thrown) {
      if (!(thrown instanceof InvariantViolation)) throw thrown;
      this.#lines.push(`! ${thrown.rule}`);
    }
    return this.#lines;
  }

  #create(args: Arguments): void {
    const voters = args.filter((arg) => !arg.includes('=')).map(parseReplicaId);
    const joiners = findSetting(args, 'joiner')?.split(',').map(parseReplicaId) ?? [];
    const bytes = findSetting(args, 'uncommitted');
    const append = findSetting(args, 'append');
    const inflight = findSetting(args, 'inflight');
    const limits: Partial<RaftLimits> = {
      ...(bytes === undefined ? {} : { uncommittedBytesMax: Number(bytes) }),
      ...(append === undefined ? {} : { appendBytesMax: Number(append) }),
      ...(inflight === undefined ? {} : { inflightMessagesMax: Number(inflight) }),
      catchUpEntriesMax: Number(findSetting(args, 'catchup') ?? 1000),
    };
    for (const id of [...voters, ...joiners]) {
      const replica = new SimulatedReplica({
        id,
        voters: joiners.includes(id) ? [] : voters,
        random: () => 0,
        electionTicks: ELECTION_TICKS,
        heartbeatTicks: HEARTBEAT_TICKS,
        limits,
      });
      this.#replicas.set(id, replica);
    }
  }

  #configure(id: string | undefined, args: Arguments): void {
    const list = (name: string): ReplicaId[] =>
      findSetting(args, name)?.split(',').map(parseReplicaId) ?? [];
    const target = { voters: list('voters'), learners: list('learners') };
    this.#answer(this.#raft(id).proposeConf(target));
  }

  #turn(replica: SimulatedReplica, shouldLog: boolean): void {
    const effects = replica.runIteration();
    this.#network.push(...effects.sendNow);
    if (shouldLog) this.#lines.push(...formatEffects(replica.id, effects));
    else this.#logReads(replica, effects);
    this.#checkApplied(replica, effects);
  }

  #logReads(replica: SimulatedReplica, { reads, refusedReads }: Effects): void {
    for (const { context, index } of reads)
      this.#lines.push(`${replica.id} read ${context} at ${index}`);
    for (const context of refusedReads) this.#lines.push(`${replica.id} read ${context} refused`);
  }

  #sync(replica: SimulatedReplica): void {
    this.#network.push(...replica.sync());
  }

  #deliverOne(args: Arguments): void {
    const place = Number(args.find((arg) => /^\d+$/.test(arg)) ?? 1);
    const message = this.#network.filter((candidate) => matchesFilter(candidate, args))[place - 1];
    if (message === undefined) {
      this.#lines.push('nothing');
      return;
    }
    if (!args.includes('copy')) this.#network.splice(this.#network.indexOf(message), 1);
    this.#lines.push(formatMessage(message));
    this.#hand(message);
  }

  #hand(message: Message): void {
    if (this.#cut.has(`${message.from}->${message.to}`)) return;
    this.#replicas.get(message.to)?.raft?.step(message);
  }

  #settle(args: Arguments): void {
    const chosen = this.#chosen(args).filter(({ raft }) => raft !== undefined);
    const ids = new Set<number>(chosen.map(({ id }) => id));
    const isInside = (message: Message): boolean => ids.has(message.from) && ids.has(message.to);
    for (let round = 0; round < SETTLE_ROUNDS_MAX; round++) {
      let isQuiet = true;
      for (const replica of chosen) {
        if (replica.raft?.hasEffects() !== true && replica.writing.length === 0) continue;
        isQuiet = false;
        this.#turn(replica, false);
        while (replica.writing.length > 0) this.#sync(replica);
      }
      const due = this.#network.filter(isInside);
      this.#network = this.#network.filter((message) => !isInside(message));
      due.forEach((message) => this.#hand(message));
      if (isQuiet && due.length === 0 && !this.#propagateCommits(ids)) return;
    }
    this.#lines.push('never quiet');
  }

  /** Propagates the commit index as the next heartbeats would. Returns false if all followers already had it. */
  #propagateCommits(ids: ReadonlySet<number>): boolean {
    let hasChanged = false;
    for (const id of ids) {
      const leader = this.#raft(String(id)).status();
      for (const { id: to, match } of leader.followers) {
        const follower = ids.has(to) ? this.#replica(String(to)).raft : undefined;
        const commit = Math.min(match, leader.commit) as Index;
        if (
          follower === undefined ||
          follower.term !== leader.term ||
          this.#cut.has(`${id}->${to}`)
        )
          continue;
        if (follower.commitIndex >= commit) continue;
        hasChanged = true;
        const { term } = leader;
        follower.step({ kind: 'heartbeat', from: leader.id, to, term, commit, round: 0 });
        // Only the commit index matters here. Drop the heartbeat reply so that the script does not have to deliver it.
        this.#turn(this.#replica(String(to)), false);
        this.#network = this.#network.filter(
          ({ kind, from }) => kind !== 'heartbeat-reply' || from !== to,
        );
      }
    }
    return hasChanged;
  }

  #status(args: Arguments): void {
    for (const replica of this.#chosen(args)) this.#lines.push(formatStatus(replica));
  }

  #log(replica: SimulatedReplica): void {
    const { snapshot, entries } = replica.disk;
    this.#lines.push(
      `disk above ${snapshot.index}/${snapshot.term}: ${entries.map(formatEntry).join(' ')}`,
    );
    if (replica.raft === undefined) return;
    const { first, last } = replica.raft.status();
    const held: string[] = [];
    for (let at = first; at <= last; at = (at + 1) as Index)
      held.push(formatEntry(replica.raft.entry(at)));
    this.#lines.push(`memory above ${first - 1}: ${held.join(' ')}`);
  }

  #checkApplied(replica: SimulatedReplica, { committed }: Effects): void {
    if (committed === undefined || replica.raft === undefined) return;
    for (let at = committed.from; at <= committed.to; at = (at + 1) as Index) {
      const text = formatEntry(replica.raft.entry(at));
      const known = this.#applied.get(at) ?? text;
      this.#applied.set(at, known);
      if (known !== text) this.#lines.push(`! ${replica.id} applies ${text}, another ${known}`);
    }
  }

  #answer(result: { readonly ok: boolean; readonly why?: string }): void {
    if (!result.ok) this.#lines.push(`refused: ${result.why}`);
  }

  #chosen(args: Arguments): SimulatedReplica[] {
    return args.length === 0 ? [...this.#replicas.values()] : args.map((id) => this.#replica(id));
  }

  #replica(id: string | undefined): SimulatedReplica {
    const replica = this.#replicas.get(Number(id));
    if (replica === undefined) throw new InvariantViolation('transcript.replica-known', id ?? '');
    return replica;
  }

  #raft(id: string | undefined): Raft {
    const { raft } = this.#replica(id);
    if (raft === undefined) throw new InvariantViolation('transcript.replica-runs', id ?? '');
    return raft;
  }
}

/** `args` contains a link such as `1->2` and, optionally, a message kind. */
function matchesFilter(message: Message, args: Arguments): boolean {
  const kind = args.find((arg) => /^[a-z-]+$/.test(arg) && arg !== 'copy');
  return (
    args.includes(`${message.from}->${message.to}`) && (kind === undefined || kind === message.kind)
  );
}

function parseAppend(args: Arguments): Message {
  const [from, to] = args[0]?.split('->').map(parseReplicaId) ?? [];
  const [index, term] = parseNumberPair(findSetting(args, 'after') ?? '0/0');
  invariant(from !== undefined && to !== undefined, 'transcript.link-named');
  return {
    kind: 'append',
    from,
    to,
    term: Number(findSetting(args, 'term')) as Term,
    previousIndex: index as Index,
    previousTerm: term as Term,
    commit: Number(findSetting(args, 'commit')) as Index,
    entries: args.filter((arg) => /^\d+\/\d+:/.test(arg)).map(parseEntry),
  };
}

/** Parses `3/2:text`. The text `claim` produces a claim entry. */
function parseEntry(text: string): Entry {
  const [place = '', contents = ''] = text.split(':');
  const [index, term] = parseNumberPair(place);
  const isClaim = contents === 'claim';
  return {
    index: index as Index,
    term: term as Term,
    kind: isClaim ? 'claim' : 'command',
    payload: toBytes(isClaim ? '' : contents),
  };
}

function parseNumberPair(text: string): [number, number] {
  const [first = 0, second = 0] = text.split('/').map(Number);
  return [first, second];
}

function findSetting(args: Arguments, name: string): string | undefined {
  return args.find((arg) => arg.startsWith(`${name}=`))?.slice(name.length + 1);
}

function parseReplicaId(text: string | undefined): ReplicaId {
  return Number(text) as ReplicaId;
}

function toBytes(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
