/**
 * Brings the members of each shard that this store leads to its places (replica-places.ts). Who is new learns
 * first and votes once it lacks little; who has no place any more leaves. One step at a time: Raft refuses the
 * next until the last is committed.
 *
 * While nodes are restarted with another list one after the other, they see different places. No members change while one
 * is known to differ: a store that gets state starts anew, and with another one down a shard would have no majority. And a
 * shard leaves a node that this configuration still names only when all nodes have said that they go by the same list.
 */
import { crc32 } from 'node:zlib';
import type { ReplicaId } from '../../../core/ids.ts';
import { LEADERS_FLAG } from '../../../core/record-flags.ts';
import type { ConfigurationTarget } from '../../consensus/contract.ts';
import type { Configuration } from '../../consensus/message.ts';
import type { Places } from '../../placement/replica-places.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';

/** What a store says of the places of shards. */
export interface PlacesRecord {
  readonly peer: ReplicaId;
  /** Of LEADERS_FLAG. */
  readonly flags: number;
  readonly shard: number;
  readonly term: number;
  readonly checksum: number;
}

interface MembersParts {
  readonly replica: ReplicaId;
  readonly nodes: readonly ReplicaId[];
  readonly places: readonly Places[];
  readonly send: (record: PlacesRecord) => void;
}

/** A node that went down with another list is waited for this long. */
const RESTART_LOOKS_MAX = 300;

export class Members {
  readonly #parts: MembersParts;
  readonly #others: readonly ReplicaId[];
  readonly #checksum: number;
  /** By node: the checksum of its places, and at which look it was said last. */
  readonly #heard = new Map<ReplicaId, { readonly checksum: number; readonly look: number }>();
  #looks = 0;

  constructor(parts: MembersParts) {
    this.#parts = parts;
    this.#others = parts.nodes.filter((node) => node !== parts.replica);
    this.#checksum = crc32(JSON.stringify(parts.places));
  }

  heard({ peer, flags, checksum }: PlacesRecord): void {
    if (flags === LEADERS_FLAG.places) this.#heard.set(peer, { checksum, look: this.#looks });
  }

  /** Called once a second. */
  look(units: readonly ShardUnit[]): void {
    this.#looks++;
    for (const peer of this.#others) this.#tell(peer, LEADERS_FLAG.places);
    for (const unit of units) {
      if (!unit.shard.isServing) continue;
      if (!this.#isDisputed || this.#hasLostVoter(unit)) this.#align(unit);
      this.tellLeader(unit);
    }
  }

  /** Stores without a replica know by this who leads the shard. */
  tellLeader({ shard: { shard }, log }: ShardUnit): void {
    const { leaderTerm } = log;
    const isAgreed = this.#isAgreed;
    for (const peer of this.#others) {
      const isMember = this.#placesOf(shard).includes(peer) || log.hasMember(peer);
      const flags = isMember || !isAgreed ? LEADERS_FLAG.leads : LEADERS_FLAG.leadsWithoutYou;
      this.#tell(peer, flags, shard, leaderTerm);
    }
  }

  #align({ shard: { shard }, log }: ShardUnit): void {
    const { replica, nodes } = this.#parts;
    const { configuration } = log.status;
    const places = this.#placesOf(shard);
    // A leader without a place stays until it has handed the shard on (leaders.ts).
    const staying = configuration.voters.filter(
      (id) => id === replica || (nodes.includes(id) && !this.#isAgreed),
    );
    const target = nextStep(configuration, [...new Set([...places, ...staying])]);
    if (target !== undefined) log.reconfigure(target);
  }

  get #isAgreed(): boolean {
    return this.#others.every((node) => this.#heard.get(node)?.checksum === this.#checksum);
  }

  get #isDisputed(): boolean {
    return this.#others.some((node) => {
      const { checksum = this.#checksum, look = 0 } = this.#heard.get(node) ?? {};
      return checksum !== this.#checksum && this.#looks - look < RESTART_LOOKS_MAX;
    });
  }

  /** One that the list names no more and that does not answer: with it the shard would not outlive the next restart. */
  #hasLostVoter({ log }: ShardUnit): boolean {
    return log.status.followers.some(({ id, isActive }) => !isActive && !this.#others.includes(id));
  }

  #placesOf(shard: number): Places {
    return this.#parts.places[shard] ?? [];
  }

  #tell(peer: ReplicaId, flags: number, shard = 0, term = 0): void {
    this.#parts.send({ peer, flags, shard, term, checksum: this.#checksum });
  }
}

/** Undefined = the members are those that are wanted, or on their way there. */
export function nextStep(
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
