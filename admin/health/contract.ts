/** The facts that the health checks evaluate, and the result of one check. */
import type { ClusterMap } from '../../broker/placement/cluster-map.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Cluster } from '../../proto/gen/parley/admin/v1/admin_pb.ts';
import type {
  CheckServicesResponse,
  LossReport,
  NodeHealth,
  Probe,
  Trouble,
} from '../../proto/gen/parley/admin/v1/troubles_pb.ts';

/** `node` is 0 if the finding is not about a specific node. */
export type Finding = Plain<Trouble>;

export type ProbeResult = Partial<Plain<Probe>>;

export interface Facts {
  readonly nowMs: number;
  /** Contains every shard, and only the members. */
  readonly cluster: Plain<Cluster>;
  /** Undefined on a standalone server, and until the brokers have agreed on a map. */
  readonly map: Pick<ClusterMap, 'members' | 'replicas'> | undefined;
  /** The nodes that use the cluster without being members. */
  readonly outsiders: readonly number[];
  readonly health: ReadonlyMap<number, Plain<NodeHealth>>;
  /** For each member that is not in `health`, the reason. */
  readonly unchecked: readonly Finding[];
  /** The problems that the nodes found themselves (problems.ts). */
  readonly reported: readonly Finding[];
  readonly losses: Plain<LossReport>;
  /** Undefined in a routine evaluation. */
  readonly services:
    | (Plain<CheckServicesResponse> & { readonly unchecked: readonly Finding[] })
    | undefined;
}

export interface CheckResult {
  readonly summary: string;
  readonly troubles: readonly Finding[];
  readonly unchecked?: readonly Finding[];
  readonly notes?: readonly string[];
  readonly count?: number;
  readonly isOff?: boolean;
}

/** The limit for each list in an AcceptLosses request. */
export const ACCEPTED_IDS_MAX = 1000;

export const FIX_CAUSE_FIRST = 'fix the problems above first, then run parley doctor again';
export const MISSING_FILES_ADVICE =
  'check that PARLEY_MEDIA_DIR or PARLEY_MEDIA_S3_URL names the same storage on every node, and copy the files there from their previous location (such as data/media) or restore a backup; to list them, run "parley doctor --all-files"; if they are gone for good, run "parley accept-loss"';

/** Starts each note that `parley app tighten` repeats. */
export const REMAINING_ACCESS = 'Remaining workspace access:';
