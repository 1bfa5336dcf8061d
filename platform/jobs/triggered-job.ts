import type { WorkTrigger } from '../database/work-probe.ts';
import { Job, type JobOptions } from './job.ts';

/** A job that waits for a trigger before its first turn, and after each turn that returns nothing. */
export class TriggeredJob extends Job {
  constructor(trigger: WorkTrigger, options: JobOptions) {
    super({
      firstWait: trigger,
      ...options,
      run: async (job) => (await options.run(job)) ?? trigger,
    });
  }
}
