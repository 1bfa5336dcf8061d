/** Counts the machines that a cluster needs besides those of its nodes. */
import { REDIS_USER_BYTES } from './push-work.ts';
import { UTILIZATION_MAX } from './usage-profile.ts';

/** The cores that each service uses, or 0 if the cluster does not use the service. */
export type ServiceCores = Readonly<Record<'standbys' | 'redis' | 'nats', number>>;
/** A standby is as large as the primary. Redis and NATS machines are as large as those of the nodes. */
export type ServiceMachines = Readonly<Record<'postgres' | keyof ServiceCores, number>>;

interface Sizes {
  readonly users: number;
  readonly databaseCoresMax: number;
  readonly machine: { readonly cores: number; readonly memoryBytes: number };
}

const SPARES = 1;
const CLUSTER_MIN = 3;
/** Each Redis primary has a replica. */
const REDIS_COPIES = 2;

export function countServiceMachines(
  { users, databaseCoresMax, machine }: Sizes,
  nodes: number,
  { standbys, redis, nats }: ServiceCores,
): ServiceMachines {
  const count = (used: number, each: number): number => Math.ceil(used / each / UTILIZATION_MAX);
  const redisMachines = Math.max(
    count(REDIS_COPIES * redis, machine.cores),
    count(REDIS_COPIES * users * REDIS_USER_BYTES, machine.memoryBytes),
  );
  return {
    postgres: nodes === 1 ? 0 : 1,
    standbys: standbys === 0 ? 0 : count(standbys, databaseCoresMax) + SPARES,
    redis: redis === 0 ? 0 : Math.max(CLUSTER_MIN, redisMachines),
    nats: nats === 0 ? 0 : Math.max(CLUSTER_MIN, count(nats, machine.cores) + SPARES),
  };
}
