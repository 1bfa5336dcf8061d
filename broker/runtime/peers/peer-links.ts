/**
 * This store's connections to the stores that hold other replicas of its shards. Raft messages have a dedicated Link to
 * each peer, so that a state transfer to a lagging replica never delays a heartbeat. Messages may be lost, and Raft
 * retransmits as needed.
 */
import { toDataView } from '../../../core/bytes.ts';
import type { Timers } from '../../../core/clock.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import { ReconnectingLink } from '../../../core/wire/reconnecting-link.ts';
import type { Link } from '../../../core/wire/link.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { RECORD, type RecordHeader } from '../../../core/wire/record.ts';
import { getAppendSize, encodeMessage, writeAppend } from '../../consensus/message-codec.ts';
import type { Message } from '../../consensus/message.ts';
import type { PlacementRecord } from './announcements.ts';
import { PeerRequests } from './peer-requests.ts';
import type { SpansRecord } from './state-comparison.ts';
import type { PeerStateRecord } from './state-sender.ts';

/** `raft` carries latency-sensitive traffic, and `state` carries traffic that can wait. */
export type PeerLane = 'raft' | 'state';

export interface PeerLinksOptions {
  /** This store's replica ID, which identifies it to peers. */
  readonly replica: ReplicaId;
  /** Creates a new Link to another store. The call is retried later if it throws. */
  readonly connect: (replica: ReplicaId, lane: PeerLane) => Link;
  readonly timers: Timers;
  readonly log: Logger;
  /** Called for each new Link that carries Raft messages. */
  readonly onDial: (replica: ReplicaId) => void;
  /** Called when a replica's store has stopped or is unreachable. */
  readonly onLost: (replica: ReplicaId) => void;
}

const NOTHING = new Uint8Array(0);
const CHECKPOINT_BYTES = 8;

/** Reads the payload of a `clock` record. Returns undefined if the payload is too short. */
export function readCheckpoint(payload: Uint8Array): number | undefined {
  return payload.length < CHECKPOINT_BYTES ? undefined : toDataView(payload).getFloat64(0, true);
}

export class PeerLinks {
  readonly #options: PeerLinksOptions;
  readonly #links = new Map<string, ReconnectingLink>();
  readonly #used = new Set<ReconnectingLink>();
  /** The peers and the number of Links when all Links were last found to lead to peers. */
  #checked: { readonly peers: readonly ReplicaId[]; readonly links: number } | undefined;
  readonly #requests: PeerRequests;
  #isStopped = false;

  constructor(options: PeerLinksOptions) {
    this.#options = options;
    this.#requests = new PeerRequests(options.timers);
  }

  send(shard: number, messages: readonly Message[], lane: PeerLane = 'raft'): void {
    for (const message of messages) {
      const link = this.#getLink(message.to, lane);
      // Drop the message. It would be stale by the time it was sent, and overflowing the Link would cause it to close.
      if (!link.isWritable) continue;
      const header = { kind: RECORD.raft, shard };
      if (message.kind === 'append') {
        const place = link.reserve(header, getAppendSize(message));
        if (place !== undefined) writeAppend(message, place);
      } else link.write(header, encodeMessage(message));
    }
  }

  /** Sends a request to another replica's store. `answered` is called exactly once, possibly synchronously. */
  request(
    replica: ReplicaId,
    record: { readonly header: RecordHeader; readonly payload: Uint8Array },
    answered: (isDone: boolean) => void,
  ): void {
    this.#requests.request({ replica, link: this.#getLink(replica, 'raft') }, record, answered);
  }

  state({ shard, peer, transfer, flags, position, payload }: PeerStateRecord): void {
    const { replica } = this.#options;
    const header = { kind: RECORD.state, shard, handle: replica, extra: transfer, flags, position };
    this.#getLink(peer, 'state').write(header, payload);
  }

  sendSpans({ shard, peer, flags, version, payload }: SpansRecord): void {
    const { replica } = this.#options;
    const header = { kind: RECORD.spans, shard, handle: replica, flags, extra: version };
    this.#getLink(peer, 'raft').write(header, payload);
  }

  /** Sends the local time, the highest feature level that this store supports, and its disk checkpoint. */
  sendTime(peer: ReplicaId, wallMs: number, level: number, checkpoint = 0): void {
    const { replica: handle } = this.#options;
    const header = { kind: RECORD.clock, handle, position: wallMs, extra: level };
    const payload = this.#getLink(peer, 'raft').reserve(header, CHECKPOINT_BYTES);
    if (payload !== undefined) toDataView(payload).setFloat64(0, checkpoint, true);
  }

  sendPlacement({ peer, flags, shard, position, extra, count = 0 }: PlacementRecord): void {
    const { replica: handle } = this.#options;
    const header = { kind: RECORD.leaders, shard, handle, flags, position, extra, count };
    this.#getLink(peer, 'raft').write(header, NOTHING);
  }

  sendMap(peer: ReplicaId, map: Uint8Array): void {
    const link = this.#getLink(peer, 'raft');
    if (link.isWritable) link.write({ kind: RECORD.clusterMap }, map);
  }

  /** Closes the Links to stores that are not among `peers` and that have not been used since the previous call. */
  closeUnused(peers: readonly ReplicaId[]): void {
    if (peers !== this.#checked?.peers || this.#links.size !== this.#checked.links) {
      const members = new Set<number>(peers);
      const others = [...this.#links].filter(([name]) => !members.has(Number.parseInt(name)));
      this.#checked = others.length === 0 ? { peers, links: this.#links.size } : undefined;
      for (const [name, link] of others) {
        if (this.#used.has(link)) continue;
        this.#links.delete(name);
        link.stop();
      }
    }
    this.#used.clear();
  }

  /** `flags` is a combination of LEADERS_FLAG values. This record is delivered before any Raft messages that are sent later. */
  sendPreference(peer: ReplicaId, flags: number, shard = 0): void {
    const header = { kind: RECORD.leaders, shard, handle: this.#options.replica, flags };
    this.#getLink(peer, 'raft').write(header, NOTHING);
  }

  /** The number of unreachable replicas that this store has messages for. */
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

  #getLink(replica: ReplicaId, lane: PeerLane): ReconnectingLink {
    const name = `${replica} ${lane}`;
    const known = this.#links.get(name);
    if (known !== undefined) {
      this.#used.add(known);
      return known;
    }
    const { connect, timers, log, onDial, onLost } = this.#options;
    const link = new ReconnectingLink({
      to: `replica ${replica}`,
      connect: () => connect(replica, lane),
      timers,
      log,
      onSlab: (slab) => {
        this.#requests.receive(slab);
        link.recycle(slab);
      },
      onConnect: () => {
        if (lane === 'raft') onDial(replica);
      },
      onDisconnect: () => {
        if (lane !== 'raft') return;
        onLost(replica);
        this.#requests.onLost(replica);
      },
    });
    this.#links.set(name, link);
    if (!this.#isStopped) link.connect();
    return link;
  }
}
