/** Types for the user data that the projector reads and the status that it reports to operators. */
import type { UserId } from '../../../core/ids.ts';
import type { JobKind } from '../../../platform/jobs/job.ts';

/** The user fields that the projection tables expose in addition to those in the accounts table. */
export interface UserProfile {
  readonly userId: UserId;
  readonly username: string;
  readonly pictureUrl?: string;
  readonly updateTimeMs: number;
}

export interface ProjectionStatus {
  /** True while a background rebuild is copying all data into a separate set of tables. */
  readonly isRebuilding: boolean;
  /**
   * The number of shards whose conversations have all been copied at least once. During a rebuild, this reflects the
   * rebuild's progress.
   */
  readonly shardsWhole: number;
  /** The tables contain everything that was committed before this time. 0 if they have never been fully populated. */
  readonly completeTimeMs: number;
}

export const PROJECTION_JOB: JobKind = {
  name: 'updating the PostgreSQL projection tables',
  table: 'parley_tables.projection',
};
