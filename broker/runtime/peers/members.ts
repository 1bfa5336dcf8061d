/**
 * Reconciles the membership of each shard that this store leads with the shard's placement (replica-placement.ts). A new
 * member joins as a learner and becomes a voter once it has nearly caught up. A member that is no longer in the
 * placement is removed. Changes happen one step at a time, because Raft rejects a change until the previous one is
 * committed.
 *
 * During a rolling restart with a new node list, nodes compute different placements. Membership does not change while
 * any node is known to disagree. The reason is that a store restarts when it receives state, and if another store were
 * down at the same time, a shard would lose its majority. In addition, a shard is removed from a node that is still in
 * this configuration only after all nodes have reported that they use the same list.
 */
import { crc32 } from 'node:zlib';
import type { ReplicaId } from '../../../core/ids.ts';
import { LEADERS_FLAG } from '../../../core/record-flags.ts';
import type { ConfigurationTarget } from '../../consensus/contract.ts';
import type { Configuration } from '../../consensus/message.ts';
import type { Placement } from '../../placement/replica-placement.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';

/** A store's announcement about shard placement. */
export interface PlacementRecord {
  readonly peer: ReplicaId;
  /** A combination of LEADERS_FLAG values. */
  readonly flags: number;
  readonly shard: number;
  readonly term: number;
  readonly checksum: number;
}

interface MembersOptions {
  readonly replica: ReplicaId;
  readonly nodes: readonly ReplicaId[];
  readonly places: readonly Placement[];
  readonly send: (record: PlacementRecord) => void;
}

/** How long to wait for a node that was using a different node list when it went down. */
const RESTART_CHECKS_MAX = 300;

export class Members {
  readonly #options: MembersOptions;
  readonly #others: readonly ReplicaId[];
  readonly #checksum: number;
  /** Each node's placement checksum, and the value of the check counter when the node last reported it. */
  readonly #lastSeen = new Map<ReplicaId, { readonly checksum: number; readonly look: number }>();
  #checks = 0;

  constructor(options: MembersOptions) {
    this.#options = options;
    this.#others = options.nodes.filter((node) => node !== options.replica);
    this.#checksum = crc32(JSON.stringify(options.places));
  }

  onAnnouncement({ peer, flags, checksum }: PlacementRecord): void {
    if (flags === LEADERS_FLAG.places) this.#lastSeen.set(peer, { checksum, look: this.#checks });
  }

  /** Called once per second. */
  check(units: readonly ShardUnit[]): void {
    this.#checks++;
    for (const peer of this.#others) this.#announce(peer, LEADERS_FLAG.places);
    for (const unit of units) {
      if (!unit.shard.isServing) continue;
      if (!this.#isDisputed || this.#hasLostVoter(unit)) this.#reconcile(unit);
      this.announceLeader(unit);
    }
  }

  /** Announces the shard's leader to stores that do not have a replica of the shard. */
  announceLeader({ shard: { shard }, log }: ShardUnit): void {
    const { leaderTerm } = log;
    const isAgreed = this.#isAgreed;
    for (const peer of this.#others) {
      const isMember = this.#getPlacement(shard).includes(peer) || log.hasMember(peer);
      const flags = isMember || !isAgreed ? LEADERS_FLAG.leads : LEADERS_FLAG.leadsWithoutYou;
      this.#announce(peer, flags, shard, leaderTerm);
    }
  }

  #reconcile({ shard: { shard }, log }: ShardUnit): void {
    const { replica, nodes } = this.#options;
    const { configuration } = log.status;
    const places = this.#getPlacement(shard);
    // A leader that is not in the placement remains a voter until it has transferred leadership (leaders.ts).
    const staying = configuration.voters.filter(
      (id) => id === replica || (nodes.includes(id) && !this.#isAgreed),
    );
    const target = computeNextStep(configuration, [...new Set([...places, ...staying])]);
    if (target !== undefined) log.reconfigure(target);
  }

  get #isAgreed(): boolean {
    return this.#others.every((node) => this.#lastSeen.get(node)?.checksum === this.#checksum);
  }

  get #isDisputed(): boolean {
    return this.#others.some((node) => {
      const { checksum = this.#checksum, look: lastCheck = 0 } = this.#lastSeen.get(node) ?? {};
      return checksum !== this.#checksum && this.#checks - lastCheck < RESTART_CHECKS_MAX;
    });
  }

  /**
   * Whether any member is both unresponsive and no longer in the node list. If so, the shard would not survive the next
   * restart.
   */
  #hasLostVoter({ log }: ShardUnit): boolean {
    return log.status.followers.some(({ id, isActive }) => !isActive && !this.#others.includes(id));
  }

  #getPlacement(shard: number): Placement {
    return this.#options.places[shard] ?? [];
  }

  #announce(peer: ReplicaId, flags: number, shard = 0, term = 0): void {
    this.#options.send({ peer, flags, shard, term, checksum: this.#checksum });
  }
}

/** Returns undefined if the membership already matches the target or is in the process of changing to it. */
export function computeNextStep(
  { voters, outgoing, learners }: Configuration,
  wanted: readonly ReplicaId[],
): ConfigurationTarget | undefined {
  if (outgoing.length > 0) return undefined;
  const fresh = wanted.filter((id) => !voters.includes(id));
  const isSame = fresh.length === 0 && voters.length === wanted.length && learners.length === 0;
  if (isSame) return undefined;
  const doLearn = fresh.every((id) => learners.includes(id));
  return doLearn ? { voters: wanted, learners: [] } : { voters, learners: fresh };
}
