/** Drives the processing of uploads against a failing virus scanner or file store. */
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import type { Queue } from '../../../platform/jobs/queue-job.ts';
import { ProbedService } from '../../../platform/outbound/probed-service.ts';
import type { MediaClaim, MediaRow } from '../../../services/media/media-tables.ts';
import { OutageFilter } from '../../../services/media/outage-filter.ts';
import { MediaProcessing, type ProcessResult } from '../../../services/media/processing.ts';
import type { Driver, ItemState, Scenario } from '../failure-contract.ts';

const LEASE_MS = 180_000;

/** `failure` is the result that a file's process reports when the service fails. */
export function startFiles(
  scenario: Scenario,
  name: 'store' | 'scanner',
  failure: ProcessResult['outcome'],
  isTypeFilter = false,
): Driver {
  const { time } = scenario;
  const times = { clock: time, timers: time };
  const probe = async (): Promise<void> => {
    if (scenario.isDown && failure !== 'rejected') throw new Error('no response');
  };
  const service = new ProbedService({ ...times, probe, waitMsMax: 8_000 });
  const { run, isPaused } = new OutageFilter({
    store: name === 'store' ? service : undefined,
    scanner: name === 'scanner' ? service : undefined,
    rejectsSamples: () => scenario.isDown || isTypeFilter,
    clock: time,
    run: async ({ mediaId }) => ({
      outcome: scenario.isDown || scenario.badItems.has(mediaId) ? failure : 'done',
      cause: '',
      renditions: [],
    }),
  });
  const files = new Map<string, { state: ItemState; dueMs: number; interruptions: number }>();
  const getQueue = (queued: string): Queue<MediaClaim> => ({
    findDue: async (skipped) =>
      [...files].find(
        ([id, { state, dueMs }]) =>
          queued === 'processing' &&
          state === 'pending' &&
          dueMs <= time.nowMs() &&
          !skipped.includes(id),
      )?.[0],
    filterPending: async (keys) => keys.filter((id) => files.get(id)?.state === 'pending'),
    async claim(mediaId) {
      const file = files.get(mediaId);
      if (file === undefined) return undefined;
      const { interruptions } = file;
      file.dueMs = time.nowMs() + LEASE_MS;
      const item: MediaClaim = {
        row: { mediaId, uploaderId: mediaId, kind: 'file' } as MediaRow,
        interruptions,
        setInterruptions: async (count) => void (file.interruptions = count),
        postpone: async () => void Object.assign(file, { dueMs: 0, interruptions }),
        queueRenditions: async () => undefined,
        markProcessed: async (state) => void (file.state = state === 'ready' ? 'done' : 'failed'),
      };
      return { item };
    },
  });
  const processing = new MediaProcessing({
    ...times,
    tables: { getQueue },
    run,
    isPaused,
    log: NOOP_LOGGER,
  });
  processing.start();
  return {
    submit(item) {
      files.set(item, { state: 'pending', dueMs: 0, interruptions: 0 });
      processing.poll();
    },
    work: () => time.settle(),
    getState: (item) => files.get(item)?.state ?? 'failed',
    stop: () => processing.stop(),
  };
}
