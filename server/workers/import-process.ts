/** Runs one stage of an import job for the server that forked it (import-jobs.ts). */
import { flushCompileCache } from 'node:module';
import { constants, setPriority } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { MIB } from '../../core/units.ts';
import type { JobHost } from '../../services/import-export/jobs/contract.ts';
import { runJob } from '../../services/import-export/jobs/run-job.ts';
import { createRpcClient } from '../../cluster/links/rpc.ts';

const CALL_MS = 120_000;
const GARBAGE_CHECK_MS = 20;
const GARBAGE_BYTES_MAX = 16 * MIB;

flushCompileCache();

// The server was killed, and will start another process.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
// A terminal or a service manager signals the whole process group. The server decides when this process ends.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => undefined);
try {
  setPriority(constants.priority.PRIORITY_BELOW_NORMAL);
} catch {
  // The server already has a lower priority.
}

// V8 lets over 64 MB of unused buffers pile up before it collects them.
let liveBytes = Infinity;
let hasTriedMinor = false;
setInterval(() => {
  const bytes = getHeapStatistics().external_memory;
  liveBytes = Math.min(liveBytes, bytes);
  if (bytes < liveBytes + GARBAGE_BYTES_MAX) hasTriedMinor = false;
  else {
    // Most buffers are young, and a full collection costs far more.
    globalThis.gc?.({ type: hasTriedMinor ? 'major' : 'minor' });
    if (hasTriedMinor) liveBytes = bytes;
    hasTriedMinor = !hasTriedMinor;
  }
}, GARBAGE_CHECK_MS).unref();

const host = createRpcClient<JobHost>(
  {
    on: (event, listener) => process.on(event, listener),
    postMessage: (message) => void process.send?.(message),
  },
  { deadlineMs: CALL_MS },
);
await host.finish(await runJob(host));
