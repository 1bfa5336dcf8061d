/** Declares the job that sends scheduled messages and reminders. */
import type { JobKind } from '../../../platform/jobs/job.ts';

export const SCHEDULE_JOB: JobKind = {
  name: 'sending scheduled messages',
  table: 'scheduled_items',
};
