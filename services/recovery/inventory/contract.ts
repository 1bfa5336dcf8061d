/**
 * - `durable`: cannot be recreated. Backups contain it, and restores bring it back.
 * - `derived`: the server rebuilds it from durable state. A restore resets it.
 * - `temporary`: describes work in progress, or one process, disk or store. Backups omit it.
 */
import type { JobKind } from '../../../platform/jobs/job.ts';
export type StateKind = 'durable' | 'derived' | 'temporary';

export const LOSS_JOB: JobKind = { name: 'checking for lost data', table: 'write_counters' };
export const REPAIR_JOB: JobKind = { name: 'repairing lost revocations', table: 'losses' };
