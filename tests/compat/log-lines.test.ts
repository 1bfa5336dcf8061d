/** Operators alert on the text of log lines, so the warnings of released versions stay. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { Job } from '../../platform/jobs/job.ts';
import { AUDIT_JOB } from '../../services/accounts/audit/contract.ts';
import {
  ACCOUNT_CLEANUP_JOB,
  REVOCATION_JOB,
  USER_CHANGE_JOB,
} from '../../services/accounts/identity/contract.ts';
import { INDEX_SWITCH_JOB } from '../../services/indexes/search/contract.ts';
import { COLLECTION_JOB, PROCESSING_JOB } from '../../services/media/contract.ts';
import { PUSH_JOB } from '../../services/push/contract.ts';
import { SCHEDULE_JOB } from '../../services/team/scheduling/contract.ts';

describe('a failing background job', () => {
  for (const [kind, warning] of [
    [AUDIT_JOB, 'cannot write the audit log; retrying'],
    [ACCOUNT_CLEANUP_JOB, 'account cleanup failed'],
    [REVOCATION_JOB, 'publishing session revocations failed and will be retried'],
    [USER_CHANGE_JOB, 'publishing contact and name changes failed and will be retried'],
    [INDEX_SWITCH_JOB, 'search index maintenance failed; messaging is not affected'],
    [COLLECTION_JOB, 'removing unreferenced files failed and will be retried'],
    [PROCESSING_JOB, 'file processing is delayed'],
    [PUSH_JOB, 'push notifications are delayed; messaging continues'],
    [SCHEDULE_JOB, 'a scheduled item will be retried'],
  ] as const)
    it(`logs the warnings of both 0.4.0 and 0.5.0 (${kind.name})`, () => {
      const logged: string[] = [];
      const log = { ...NOOP_LOGGER, warn: (line: string): void => void logged.push(line) };
      const job = new Job({ ...kind, log, timers: new VirtualTime(), run: async () => undefined });
      for (const item of ['first', 'second']) job.fail(item, 'the database is unavailable');
      assert.deepEqual(logged, [`${kind.name} is delayed; messaging is not affected`, warning]);
    });
});
