/** The memory that a node uses, and the memory that a plan provisions for it. */
import type { Costs, UserCosts } from './costs.ts';
import { SIZES, UTILIZATION_MAX } from './usage-profile.ts';

/** Assumed, for what the calibration omits: the caches and write buffers at full load, and an embedded PostgreSQL. */
const RESERVE_BYTES = 0.9e9;

export interface NodeLoad {
  readonly users: number;
  readonly hasTls: boolean;
  readonly gatewayThreads: number;
  readonly pushThreads: number;
}

export interface MemoryAssumptions {
  /** The memory to provision for a node without users or further threads. */
  readonly nodeBytes: number;
  readonly connectionBytes: number;
}

/** Excludes PostgreSQL. */
export function predictResidentBytes(bytes: UserCosts['bytes'], load: NodeLoad): number {
  return (
    bytes.node +
    (load.gatewayThreads - 1) * SIZES.gatewayThreadBytes +
    load.pushThreads * SIZES.pushThreadBytes +
    load.users * getConnectionBytes(bytes, load.hasTls)
  );
}

export function addHeadroom(residentBytes: number): number {
  return residentBytes / UTILIZATION_MAX + RESERVE_BYTES;
}

export function getMemoryAssumptions(
  { users: { bytes } }: Costs,
  hasTls: boolean,
): MemoryAssumptions {
  return {
    nodeBytes: Math.ceil(addHeadroom(bytes.node)),
    connectionBytes: getConnectionBytes(bytes, hasTls),
  };
}

function getConnectionBytes(bytes: UserCosts['bytes'], hasTls: boolean): number {
  return bytes.connection + (hasTls ? bytes.tls : 0);
}
