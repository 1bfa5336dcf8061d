/** The jobs that detect and repair data loss. */
import type { JobKind } from '../../../platform/jobs/job.ts';

export const LOSS_JOB: JobKind = { name: 'checking for lost data', table: 'write_counters' };
export const REPAIR_JOB: JobKind = { name: 'repairing lost revocations', table: 'losses' };
