/**
 * Preloaded into a server. Shortens the job runner's pauses to a second, and its stall threshold from a minute to three
 * seconds. A stall therefore still spans several failed turns. Leases, timeouts and triggers are unchanged.
 */
import { getCallSites } from 'node:util';
import { Job } from '../../../platform/jobs/job.ts';
import { REAL_TIMERS } from '../../../platform/system/real-time.ts';

// The patches below apply to source modules, not to their copies in a bundle.
process.env['RUN_FROM_SOURCE'] = '1';

const PAUSE_MS_MAX = 1_000;
const STALL_SPEEDUP = 20;

for (const method of ['after', 'every'] as const) {
  const start = REAL_TIMERS[method].bind(REAL_TIMERS);
  REAL_TIMERS[method] = (ms, fire) => {
    const isPause = ms > PAUSE_MS_MAX && getCallSites(2)[1]?.scriptName.endsWith('/jobs/job.ts');
    return start(isPause === true ? PAUSE_MS_MAX : ms, fire);
  };
}

const findStall = Reflect.get(Job.prototype, 'findStall');
Job.prototype.findStall = function (durationMs, nowMs): string | undefined {
  return findStall.call(this, durationMs / STALL_SPEEDUP, nowMs);
};
