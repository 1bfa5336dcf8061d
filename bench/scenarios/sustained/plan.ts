/** Decides which processes hold the sockets of `sustained`, within the machine's limits. */
import { COMMUNITY_USERS } from '../../load/community.ts';
import type { SocketLimits } from '../../../tests/harness/machine.ts';

/** A larger heap would add the generator's own garbage collection to the latencies. */
const GENERATOR_USERS_MAX = 12_500;
/** Linux finds a free port quickly only while less than half of an address's ports are in use. */
const PORT_SHARE_MAX = 0.4;
/** A closed socket keeps its port for a minute, and a user makes several attempts after a restart. */
const PORTS_PER_USER = 25;

export interface PlanOptions {
  readonly users: number;
  /** The number of generators. 0 selects it. */
  readonly processes: number;
  /** `true` selects the number. */
  readonly edges?: number | true;
  readonly relays?: number | true;
  readonly saveCosts?: string;
}

export interface Plan {
  readonly generators: number;
  readonly heldBy: 'node' | 'edges' | 'relays';
  /** The number of edges or relays. */
  readonly holders: number;
  /** Set if one source address has too few ports. */
  readonly usersPerAddress?: number;
}

export function planProcesses(options: PlanOptions, { files, ports }: SocketLimits): Plan {
  const { users, processes, relays } = options;
  const communities = users / COMMUNITY_USERS;
  const countNeeded = (usersMax: number): number =>
    Math.ceil(communities / Math.max(1, Math.floor(usersMax / COMMUNITY_USERS)));
  const needed = countNeeded(files);
  const limit = `a process can hold ${files} connections here, so ${users} users need`;
  const generators = processes || countNeeded(Math.min(files, GENERATOR_USERS_MAX));
  if (generators < needed)
    throw new RangeError(`${limit} ${needed} generators: raise --processes or "ulimit -n"`);
  if (options.saveCosts !== undefined && needed > 1)
    throw new RangeError(`${limit} edges, which would distort the costs: raise "ulimit -n"`);
  const kind = relays === undefined ? 'edges' : 'relays';
  const wanted = relays ?? options.edges ?? (needed > 1 ? needed : 0);
  const holders = wanted === true ? needed : wanted;
  if (Math.max(1, holders) < needed)
    throw new RangeError(`${limit} ${needed} ${kind}: raise --${kind} or "ulimit -n"`);
  return {
    generators: Math.min(generators, communities),
    heldBy: holders === 0 ? 'node' : kind,
    holders,
    ...(users / Math.max(1, holders) > ports * PORT_SHARE_MAX && {
      usersPerAddress: Math.ceil(ports / PORTS_PER_USER),
    }),
  };
}

/** Returns the address in 127.0.0.0/8 from which a user connects, or undefined for the default. */
export function getSourceAddress({ usersPerAddress }: Plan, user: number): string | undefined {
  if (usersPerAddress === undefined) return undefined;
  const host = 2 + Math.floor(user / usersPerAddress);
  return `127.0.${host >> 8}.${host & 255}`;
}

/** Divides a whole number in proportion to the weights. The parts add up to it exactly. */
export function divide(total: number, weights: readonly number[]): number[] {
  const all = weights.reduce((sum, weight) => sum + weight, 0);
  let [weightSoFar, given] = [0, 0];
  return weights.map((weight) => {
    weightSoFar += weight;
    const part = Math.round((total * weightSoFar) / all) - given;
    given += part;
    return part;
  });
}
