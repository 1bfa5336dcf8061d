/** Records what the other stores announce once per second about themselves and about the shards that they lead. */
import { crc32 } from 'node:zlib';
import type { ReplicaId } from '../../../core/ids.ts';
import { LEADERS_FLAG } from '../../../core/wire/record-flags.ts';
import type { NodeList } from '../../placement/cluster-map.ts';
import type { ShardProgress } from '../../placement/rebalance.ts';

/** A store's announcement about shard placement. LEADERS_FLAG describes the fields. */
export interface PlacementRecord {
  readonly peer: ReplicaId;
  /** A LEADERS_FLAG value. */
  readonly flags: number;
  readonly shard: number;
  readonly position: number;
  readonly extra: number;
  readonly count?: number;
}

/** An announcement counts as current for this many checks. */
const FRESH_CHECKS = 3;
/** How long to wait for a node that was using a different node list when it went down. */
const RESTART_CHECKS_MAX = 300;

/** Addresses are left out, because nodes may reach each other under different addresses. */
export function getListChecksum({ nodes, replicas }: NodeList): number {
  const roles = nodes.toSorted((a, b) => a.id - b.id).map(({ id, role }) => [id, role]);
  return crc32(JSON.stringify([replicas, roles]));
}

/** Packs a leader's map version and whether its shard has settled on that version's placement. */
export function packProgress(version: number, isSettled: boolean): number {
  return version * 2 + (isSettled ? 1 : 0);
}

export function unpackVersion(extra: number): number {
  return extra >>> 1;
}

export class Announcements {
  readonly #replica: ReplicaId;
  readonly #nodes = new Map<ReplicaId, { readonly checksum: number; readonly check: number }>();
  readonly #shards = new Map<
    number,
    { term: number; progress: number; source: number; check: number }
  >();
  #checks = 0;
  /** The last check at which this store declined some announcements. */
  #partialCheck = 0;
  /** The peers that this store listens to, each with the check at which it began. */
  #listeningSince = new Map<ReplicaId, number>();

  constructor(replica: ReplicaId) {
    this.#replica = replica;
  }

  /** Called once per second, with the peers that this store listens to, or undefined for all. */
  tick(peers: readonly ReplicaId[], needed: ReadonlySet<ReplicaId> | undefined): void {
    this.#checks++;
    if (needed !== undefined) this.#partialCheck = this.#checks;
    const since = new Map<ReplicaId, number>();
    for (const peer of needed ?? peers)
      since.set(peer, this.#listeningSince.get(peer) ?? this.#checks);
    this.#listeningSince = since;
  }

  /** Whether this store has been listening long enough to have heard from every store that is up. */
  get isComplete(): boolean {
    return this.#checks - this.#partialCheck > FRESH_CHECKS;
  }

  record({ peer, flags, shard, position, extra, count = 0 }: PlacementRecord): void {
    const check = this.#checks;
    if (flags === LEADERS_FLAG.places) this.#nodes.set(peer, { checksum: extra, check });
    if (flags !== LEADERS_FLAG.leads && flags !== LEADERS_FLAG.leadsWithoutYou) return;
    if (position >= (this.#shards.get(shard)?.term ?? 0))
      this.#shards.set(shard, { term: position, progress: extra, source: count, check });
  }

  /** Lists the peers that do not announce themselves, although this store has listened to them for long enough. */
  *listSilent(): Iterable<ReplicaId> {
    for (const [peer, since] of this.#listeningSince)
      if (this.#checks - since >= FRESH_CHECKS && !this.isUp(peer)) yield peer;
  }

  /** Reliable only while `isComplete` is true. */
  isUp(node: ReplicaId): boolean {
    return node === this.#replica || this.#isFresh(this.#nodes.get(node));
  }

  /** Returns undefined if the shard's leader has not yet reported on this map version. */
  getProgress(shard: number, version: number): ShardProgress | undefined {
    const report = this.#shards.get(shard);
    if (report === undefined || !this.#isFresh(report)) return 'unknown';
    if (unpackVersion(report.progress) !== version) return undefined;
    return report.progress === packProgress(version, true) ? 'settled' : 'moving';
  }

  /** Returns the broker that the shard is moving away from. */
  getSource(shard: number): ReplicaId | undefined {
    return (this.#shards.get(shard)?.source || undefined) as ReplicaId | undefined;
  }

  /** Counts the nodes that last announced this checksum. This store always counts. */
  countAgreeing(nodes: readonly ReplicaId[], checksum: number): number {
    return nodes.filter(
      (node) => node === this.#replica || this.#nodes.get(node)?.checksum === checksum,
    ).length;
  }

  /** Whether any of the nodes announces another checksum, or did so before it went down for a restart. */
  isDisputed(nodes: readonly ReplicaId[], checksum: number): boolean {
    return nodes.some((node) => {
      const last = this.#nodes.get(node);
      if (last === undefined || last.checksum === checksum) return false;
      return this.#checks - last.check < RESTART_CHECKS_MAX;
    });
  }

  /** Whether all nodes announce this checksum, or a majority does and the others are down. */
  isAccepted(nodes: readonly ReplicaId[], checksum: number): boolean {
    const agreeing = this.countAgreeing(nodes, checksum);
    if (agreeing === nodes.length) return true;
    return this.isComplete && agreeing * 2 > nodes.length && !this.isDisputed(nodes, checksum);
  }

  #isFresh(last: { readonly check: number } | undefined): boolean {
    return last !== undefined && this.#checks - last.check <= FRESH_CHECKS;
  }
}
