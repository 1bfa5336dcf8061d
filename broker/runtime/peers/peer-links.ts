/**
 * This store's way to the stores that hold other replicas of its shards. What Raft says has a Link of its
 * own to each, so that state on its way to one that is behind never holds up a heartbeat. Messages may be
 * lost: Raft repeats what counts.
 */
import type { Timers } from '../../../core/clock.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import { LastingLink } from '../../../core/lasting-link.ts';
import type { Link } from '../../../core/link.ts';
import type { Logger } from '../../../core/observe.ts';
import { RECORD, type RecordHeader } from '../../../core/record.ts';
import { appendBytes, encodeMessage, writeAppend } from '../../consensus/message-codec.ts';
import type { Message } from '../../consensus/message.ts';
import type { PlacesRecord } from './members.ts';
import { PeerRequests } from './peer-requests.ts';
import type { SpansRecord } from './state-comparison.ts';
import type { PeerStateRecord } from './state-sender.ts';

/** raft = what must not wait; state = what may. */
export type PeerLane = 'raft' | 'state';

export interface PeerLinksOptions {
  /** This store's replica: others know by it who speaks. */
  readonly replica: ReplicaId;
  /** Makes a new Link to another store. It may throw; then it is called again later. */
  readonly connect: (replica: ReplicaId, lane: PeerLane) => Link;
  readonly timers: Timers;
  readonly log: Logger;
  /** Its store has ended, or cannot be reached. */
  readonly lost: (replica: ReplicaId) => void;
}

const NOTHING = new Uint8Array(0);

export class PeerLinks {
  readonly #options: PeerLinksOptions;
  readonly #links = new Map<string, LastingLink>();
  readonly #requests: PeerRequests;
  #isStopped = false;

  constructor(options: PeerLinksOptions) {
    this.#options = options;
    this.#requests = new PeerRequests(options.timers);
  }

  send(shard: number, messages: readonly Message[], lane: PeerLane = 'raft'): void {
    for (const message of messages) {
      const link = this.#to(message.to, lane);
      // What has waited that long is out of date, and a Link that overruns would end.
      if (!link.isWritable) continue;
      const header = { kind: RECORD.raft, shard };
      if (message.kind === 'append') {
        const place = link.place(header, appendBytes(message));
        if (place !== undefined) writeAppend(message, place);
      } else link.write(header, encodeMessage(message));
    }
  }

  /** Asks the store of another replica; `answered` is called once, maybe at once. */
  ask(
    replica: ReplicaId,
    record: { readonly header: RecordHeader; readonly payload: Uint8Array },
    answered: (isDone: boolean) => void,
  ): void {
    this.#requests.ask({ replica, link: this.#to(replica, 'raft') }, record, answered);
  }

  state({ shard, peer, transfer, flags, position, payload }: PeerStateRecord): void {
    const { replica } = this.#options;
    const header = { kind: RECORD.state, shard, handle: replica, extra: transfer, flags, position };
    this.#to(peer, 'state').write(header, payload);
  }

  spans({ shard, peer, flags, version, payload }: SpansRecord): void {
    const { replica } = this.#options;
    const header = { kind: RECORD.spans, shard, handle: replica, flags, extra: version };
    this.#to(peer, 'raft').write(header, payload);
  }

  /** Tells what time it is here, and up to which feature level this store takes part. */
  time(peer: ReplicaId, wallMs: number, level: number): void {
    const { replica: handle } = this.#options;
    const header = { kind: RECORD.clock, handle, position: wallMs, extra: level };
    this.#to(peer, 'raft').write(header, NOTHING);
  }

  places({ peer, flags, shard, term, checksum }: PlacesRecord): void {
    const { replica: handle } = this.#options;
    const header = { kind: RECORD.leaders, shard, handle, flags, position: term, extra: checksum };
    this.#to(peer, 'raft').write(header, NOTHING);
  }

  /** `flags` = LEADERS_FLAG. Raft's messages that are sent later arrive later. */
  wish(peer: ReplicaId, flags: number, shard = 0): void {
    const header = { kind: RECORD.leaders, shard, handle: this.#options.replica, flags };
    this.#to(peer, 'raft').write(header, NOTHING);
  }

  /** Replicas that messages are for, and that cannot be reached. */
  get down(): number {
    let down = 0;
    for (const [name, link] of this.#links) if (name.endsWith('raft') && !link.isUp) down++;
    return down;
  }

  stop(): void {
    this.#isStopped = true;
    this.#requests.stop();
    for (const link of this.#links.values()) link.stop();
  }

  #to(replica: ReplicaId, lane: PeerLane): LastingLink {
    const name = `${replica} ${lane}`;
    const known = this.#links.get(name);
    if (known !== undefined) return known;
    const { connect, timers, log, lost } = this.#options;
    const link = new LastingLink({
      to: `replica ${replica}`,
      connect: () => connect(replica, lane),
      timers,
      log,
      received: (slab) => {
        this.#requests.received(slab);
        link.done(slab);
      },
      connected: () => undefined,
      lost: () => {
        if (lane !== 'raft') return;
        lost(replica);
        this.#requests.lost(replica);
      },
    });
    this.#links.set(name, link);
    if (!this.#isStopped) link.connect();
    return link;
  }
}
