/**
 * Chooses the peers that receive this store's clock and leaders in each second. The receiver decides: a peer receives
 * them until it declines them in its own announcement. Stores therefore need not agree on
 * the map or on the size of the cluster. A peer that has declined still receives them in rotation.
 */
import type { ReplicaId } from '../../../core/ids.ts';

export const ROTATED_PEERS = 2;
/** The length of a rotation among 17 brokers. A smaller cluster with a lowered threshold is just as quiet. */
const ROTATION_TICKS_MIN = 8;

interface PeerState {
  /** Whether the peer declines announcements. Undefined until it announces itself. */
  declines?: boolean;
  /** Whether this store declined in its last announcement to the peer. Undefined until the first. */
  isDeclined?: boolean;
  /** The map version in the peer's last announcement. */
  version?: number;
}

export class Audience {
  readonly #peers = new Map<ReplicaId, PeerState>();
  #needed: ReadonlySet<ReplicaId> | undefined;
  #ticks: number;
  #list: readonly ReplicaId[] | undefined;
  #listed: ReadonlySet<ReplicaId> = new Set();
  /** The peers that may be due outside the rotation. Each of the others has declined this store and was declined by it. */
  #active = new Set<ReplicaId>();

  constructor(replica: ReplicaId) {
    this.#ticks = replica;
  }

  /** Called once per second, with the peers that this store must hear from, or undefined for all. Returns the audience. */
  tick(peers: readonly ReplicaId[], needed: ReadonlySet<ReplicaId> | undefined): ReplicaId[] {
    this.#needed = needed;
    this.#ticks++;
    const period = Math.max(ROTATION_TICKS_MIN, Math.ceil(peers.length / ROTATED_PEERS));
    if (peers !== this.#list) {
      this.#list = peers;
      this.#listed = new Set(peers);
      this.#active = new Set(peers);
    }
    for (const peer of needed ?? peers) this.#active.add(peer);
    const due = new Set<ReplicaId>();
    for (const peer of this.#active)
      if (!this.#listed.has(peer)) this.#active.delete(peer);
      else if (this.isListening(peer) || this.#getState(peer).isDeclined !== this.#canDecline(peer))
        due.add(peer);
      else if (!this.needs(peer)) this.#active.delete(peer);
    for (let i = (period - (this.#ticks % period)) % period; i < peers.length; i += period)
      due.add(peers[i]!);
    return [...due];
  }

  needs(peer: ReplicaId): boolean {
    return this.#needed?.has(peer) ?? true;
  }

  isListening(peer: ReplicaId): boolean {
    return this.#peers.get(peer)?.declines !== true;
  }

  /** Whether the peer has announced this map version or a later one since its Link opened. */
  hasConfirmed(peer: ReplicaId, version: number): boolean {
    return (this.#peers.get(peer)?.version ?? 0) >= version;
  }

  /** Records an announcement to the peer. Returns whether it declines the peer's announcements. */
  recordSent(peer: ReplicaId): boolean {
    return (this.#getState(peer).isDeclined = this.#canDecline(peer));
  }

  /** Returns true if the peer has just started to listen again. */
  recordReceived(peer: ReplicaId, declines: boolean, version: number): boolean {
    const wasListening = this.isListening(peer);
    const state = this.#getState(peer);
    state.declines = declines;
    state.version = version;
    this.#active.add(peer);
    return !wasListening && !declines;
  }

  /** Called when the Link to the peer closes or opens. Records may have been lost, so both stores announce again. */
  reset(peer: ReplicaId): void {
    this.#peers.delete(peer);
    this.#active.add(peer);
  }

  #canDecline(peer: ReplicaId): boolean {
    return !this.needs(peer) && this.#getState(peer).declines !== undefined;
  }

  #getState(peer: ReplicaId): PeerState {
    let state = this.#peers.get(peer);
    if (state === undefined) this.#peers.set(peer, (state = {}));
    return state;
  }
}
