/**
 * Chooses the route of this node's outbound Links: direct, or through one other node (the relay). The router changes a
 * route only if the peer answers on another route and still does not answer on the current one, so a dead or slow peer
 * never causes a change. A change closes the Links to that peer, and their owners reconnect on the new route.
 */
import type { Clock, Timer, Timers } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Link } from '../../core/wire/link.ts';
import type { Logger } from '../../core/monitoring/observe.ts';

/** The `via` of a route without a relay. Node IDs start at 1. */
export const DIRECT = 0;
/** The period of heartbeats on the Links that the router watches, unless the peer is distant. */
export const HEARTBEAT_MS = 200;

export interface Route {
  readonly to: number;
  /** The relay's node ID, or DIRECT. */
  readonly via: number;
}

/** The transport reports these events for each Link, but never synchronously. */
export interface RouteEvents {
  /** Data from the peer itself has arrived. Data from a relay does not count. */
  readonly onData: () => void;
  readonly onClose: () => void;
}

interface LinkRouterOptions {
  /** Returns the IDs of all other nodes. */
  readonly getOthers: () => readonly number[];
  /** Checks whether the peer itself answers on the route. Calls `done` exactly once, and never synchronously. */
  readonly probe: (route: Route, timeoutMs: number, done: (isAnswered: boolean) => void) => void;
  /** A distant peer may be silent for long, so the router relies on `suspect`. A change must replace the set. */
  readonly getDistantPeers?: () => ReadonlySet<number>;
  /** Called after `relays` has changed. */
  readonly onChange?: () => void;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Timers;
  readonly log: Logger;
}

interface Peer {
  readonly node: number;
  via: number;
  /** The open Links. All of them use the current route. */
  readonly links: Set<Pick<Link, 'close'>>;
  /** The open Links on which the peer has answered, and on which it therefore sends heartbeats. */
  readonly answeredLinks: Set<Pick<Link, 'close'>>;
  dialedMs: number;
  heardMs: number;
  /** When the peer was last known to be distant. Infinity while the router does not check it. */
  distantMs: number;
  /** True if a Link has failed or has closed before the peer answered, and the peer has not answered since. */
  isFailing: boolean;
  isSearching: boolean;
  nextSearchMs: number;
  /** The number of searches so far. It rotates the relays to try. */
  searches: number;
  /** The number of searches that have found no route since the peer last answered. */
  failedSearches: number;
  nextDirectProbeMs: number;
  /** The number of consecutive direct probes that the peer has answered since the relay was chosen. */
  directAnswers: number;
}

/** After this much silence, the router searches for another route. */
const SILENT_MS = 500;
/** The time that a formerly distant peer gets to start its heartbeats. */
const APPROACH_MS = 2000;
/** New Links get longer to answer. A busy peer is slow to finish handshakes, and probes would add more of them. */
const FIRST_ANSWER_MS = 3000;
const PROBE_TIMEOUT_MS = 2000;
/** The current route gets this long to answer, plus the time that the other route took (at most the same again). */
const CONFIRM_MS = 400;
/** An established Link needs no handshake. A peer that answers on another route sends a heartbeat within this time. */
const CONFIRM_ESTABLISHED_MS = HEARTBEAT_MS + 50;
const PROBE_INTERVAL_MS = 1000;
/** After this many failed searches the peer is probably down. Every probe costs a TLS handshake, so searches slow down. */
const FAST_SEARCHES_MAX = 10;
const SLOW_SEARCH_INTERVAL_MS = 5000;
const RELAYS_PER_SEARCH = 3;
/** The direct route must answer this many probes in a row, so that an unstable network does not cause flapping. */
const DIRECT_ANSWERS_MIN = 5;
/** The router forgets a peer that has no Links and has not been dialed for this long. */
const UNUSED_MS = 10_000;

export class LinkRouter {
  readonly #options: LinkRouterOptions;
  readonly #peers = new Map<number, Peer>();
  /** Excludes distant peers that answer directly. Only an event or a new set of distant peers can change their state. */
  readonly #watched = new Set<Peer>();
  #distantPeers: ReadonlySet<number> | undefined;
  #timer: Timer | undefined;
  #checkedMs = Infinity;
  #isStopped = false;

  constructor(options: LinkRouterOptions) {
    this.#options = options;
  }

  /** The routes that currently use a relay and on which the peer answers. */
  get relayed(): readonly Route[] {
    return [...this.#peers.values()]
      .filter((peer) => peer.via !== DIRECT && !this.#isSilent(peer))
      .map(({ node, via }) => ({ to: node, via }));
  }

  /** The relay that new Links use, for each peer that has one. */
  get relays(): ReadonlyMap<number, number> {
    const peers = [...this.#peers.values()].filter(({ via }) => via !== DIRECT);
    return new Map(peers.map(({ node, via }) => [node, via]));
  }

  /** Calls `open` to create a Link on the current route to the node, and watches that Link until it closes. */
  dial<L extends Pick<Link, 'close'>>(to: number, open: (via: number, on: RouteEvents) => L): L {
    const peer = this.#getPeer(to);
    peer.dialedMs = this.#nowMs;
    if (peer.links.size === 0 && !peer.isFailing) peer.heardMs = peer.dialedMs;
    const link = open(peer.via, {
      onData: () => {
        if (!peer.links.has(link)) return;
        peer.answeredLinks.add(link);
        this.#onHeard(peer);
      },
      onClose: () => {
        if (peer.links.has(link)) this.#watch(peer);
        const isAnswered = peer.answeredLinks.delete(link);
        if (!peer.links.delete(link) || isAnswered) return;
        peer.isFailing = true;
        this.#searchIfSilent(peer);
      },
    });
    peer.links.add(link);
    return link;
  }

  /** Reports that a Link to the node has failed in any thread. */
  suspect(node: number): void {
    const peer = this.#peers.get(node);
    if (peer === undefined || !this.#isDistant(peer)) return;
    this.#watch(peer);
    peer.isFailing = true;
    this.#searchIfSilent(peer);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  #getPeer(node: number): Peer {
    if (!this.#isStopped)
      this.#timer ??= this.#options.timers.every(HEARTBEAT_MS, () => this.#checkPeers());
    const peer = this.#peers.get(node) ?? createPeer(node);
    this.#peers.set(node, peer);
    this.#watch(peer);
    return peer;
  }

  #watch(peer: Peer): void {
    if (peer.distantMs === Infinity) peer.distantMs = this.#nowMs;
    this.#watched.add(peer);
  }

  #onHeard(peer: Peer): void {
    peer.heardMs = this.#nowMs;
    peer.isFailing = false;
    if (peer.failedSearches >= FAST_SEARCHES_MAX) peer.nextSearchMs = -Infinity;
    peer.failedSearches = 0;
  }

  #isDistant({ node, distantMs }: Peer): boolean {
    const isListed = this.#options.getDistantPeers?.().has(node) === true;
    return isListed || this.#nowMs - distantMs < APPROACH_MS;
  }

  #isSilent(peer: Peer): boolean {
    const { links, answeredLinks, isFailing, heardMs } = peer;
    if (links.size === 0 || (answeredLinks.size > 0 && this.#isDistant(peer))) return isFailing;
    const isNew = answeredLinks.size === 0 && !isFailing;
    return this.#nowMs - heardMs > (isNew ? FIRST_ANSWER_MS : SILENT_MS);
  }

  #checkPeers(): void {
    // If this thread was stalled, the peers' heartbeats may be waiting to be read.
    const isLate = this.#nowMs - this.#checkedMs > 2 * HEARTBEAT_MS;
    this.#checkedMs = this.#nowMs;
    if (isLate) return;
    const distant = this.#options.getDistantPeers?.();
    if (distant !== this.#distantPeers) for (const peer of this.#peers.values()) this.#watch(peer);
    this.#distantPeers = distant;
    for (const peer of this.#watched) {
      const isDistant = distant?.has(peer.node) === true;
      if (isDistant) peer.distantMs = this.#checkedMs;
      if (peer.links.size === 0 && this.#nowMs - peer.dialedMs > UNUSED_MS) this.#forget(peer);
      else if (this.#isSilent(peer)) this.#searchIfSilent(peer);
      else if (peer.via !== DIRECT) this.#probeDirect(peer);
      else if (isDistant && peer.answeredLinks.size > 0) {
        peer.distantMs = Infinity;
        this.#watched.delete(peer);
      }
    }
  }

  #forget(peer: Peer): void {
    this.#peers.delete(peer.node);
    this.#watched.delete(peer);
    if (peer.via !== DIRECT) this.#options.onChange?.();
  }

  /** Probes several other routes at once, and takes the first on which the peer answers. */
  #searchIfSilent(peer: Peer): void {
    const beganMs = this.#nowMs;
    if (this.#isStopped || peer.isSearching || beganMs < peer.nextSearchMs) return;
    if (!this.#isSilent(peer)) return;
    const candidates = this.#listCandidates(peer);
    let unanswered = candidates.length;
    let isFound = false;
    peer.isSearching = unanswered > 0;
    for (const via of candidates)
      this.#options.probe({ to: peer.node, via }, PROBE_TIMEOUT_MS, (isAnswered) => {
        if (isFound) return;
        isFound = isAnswered;
        if (isAnswered) return this.#confirmAndSwitch(peer, { via, beganMs });
        if (--unanswered > 0) return;
        peer.isSearching = false;
        const isDown = ++peer.failedSearches >= FAST_SEARCHES_MAX;
        peer.nextSearchMs = beganMs + (isDown ? SLOW_SEARCH_INTERVAL_MS : PROBE_INTERVAL_MS);
      });
  }

  /** A relay must be directly reachable, which limits every route to one hop. */
  #listCandidates(peer: Peer): readonly number[] {
    const relays = this.#options.getOthers().filter((node) => {
      const relay = this.#peers.get(node);
      if (node === peer.node || node === peer.via) return false;
      return relay === undefined || (relay.via === DIRECT && !this.#isSilent(relay));
    });
    const first = (peer.node + peer.searches++ * RELAYS_PER_SEARCH) % Math.max(1, relays.length);
    const chosen = [...relays.slice(first), ...relays.slice(0, first)].slice(0, RELAYS_PER_SEARCH);
    return peer.via === DIRECT ? chosen : [DIRECT, ...chosen];
  }

  /** The peer may have just started or resumed after a pause, so the current route gets another chance. */
  #confirmAndSwitch(peer: Peer, found: { readonly via: number; readonly beganMs: number }): void {
    const current = { to: peer.node, via: peer.via };
    const timeoutMs =
      peer.answeredLinks.size > 0 && !this.#isDistant(peer)
        ? CONFIRM_ESTABLISHED_MS
        : CONFIRM_MS + Math.min(CONFIRM_MS, this.#nowMs - found.beganMs);
    this.#options.probe(current, timeoutMs, (isAnswered) => {
      peer.isSearching = false;
      if (peer.via !== current.via) return;
      if (isAnswered) this.#onHeard(peer);
      else if (peer.heardMs < found.beganMs) this.#switch(peer, found.via);
    });
  }

  #probeDirect(peer: Peer): void {
    if (this.#nowMs < peer.nextDirectProbeMs) return;
    peer.nextDirectProbeMs = this.#nowMs + PROBE_INTERVAL_MS;
    this.#options.probe({ to: peer.node, via: DIRECT }, PROBE_TIMEOUT_MS, (isAnswered) => {
      peer.directAnswers = isAnswered ? peer.directAnswers + 1 : 0;
      if (peer.directAnswers >= DIRECT_ANSWERS_MIN) this.#switch(peer, DIRECT);
    });
  }

  #switch(peer: Peer, via: number): void {
    const { log } = this.#options;
    if (this.#isStopped || via === peer.via) return;
    if (via === DIRECT) log.info('a node is directly reachable again', { node: peer.node });
    else
      log.warn('a node is only reachable through another node: check the network', {
        node: peer.node,
        via,
      });
    if (this.#peers.get(peer.node) === peer) this.#watch(peer);
    peer.via = via;
    peer.directAnswers = 0;
    this.#onHeard(peer);
    const links = [...peer.links];
    peer.links.clear();
    peer.answeredLinks.clear();
    this.#options.onChange?.();
    for (const link of links) link.close(routeChangedError());
  }
}

export function routeChangedError(): ParleyError {
  return new ParleyError('SHARD_UNAVAILABLE', 'the route between the nodes changed');
}

function createPeer(node: number): Peer {
  return {
    node,
    via: DIRECT,
    links: new Set(),
    answeredLinks: new Set(),
    dialedMs: 0,
    heardMs: 0,
    distantMs: -Infinity,
    isFailing: false,
    isSearching: false,
    nextSearchMs: -Infinity,
    searches: 0,
    failedSearches: 0,
    nextDirectProbeMs: -Infinity,
    directAnswers: 0,
  };
}
