import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { MediaClaim, MediaRow, MediaTables, QueuedState } from './media-tables.ts';
import { MediaProcessing, type ProcessResult, type ProcessStep } from './processing.ts';

type Outcomes = Partial<Record<ProcessStep, ProcessResult['outcome']>>;

const ROW: MediaRow = {
  ...{ mediaId: 'med_1', uploaderId: 'usr_1', requestId: '', uploadId: '', name: '' },
  ...{ kind: 'image', mimeType: 'image/jpeg', sizeBytes: 1, sha256: undefined, encrypted: false },
  ...{ state: 'processing', renditions: [], createTimeMs: 0 },
};

function createTables(
  take: (state: QueuedState) => MediaClaim | undefined,
): Pick<MediaTables, 'getQueue'> {
  return {
    getQueue(state) {
      let item: MediaClaim | undefined;
      return {
        findDue: async () => (item = take(state))?.row.mediaId,
        claim: async () => item && { item },
        filterPending: async (keys) => keys,
      };
    },
  };
}

/** Returns the steps that ran and the results that were stored, in order, along with the last log line. */
async function processFile(
  kind: string,
  outcomes: Outcomes,
  interruptions = 0,
): Promise<[string, string]> {
  const time = new VirtualTime();
  const events: string[] = [];
  let logged = '';
  let queued: MediaRow | undefined = { ...ROW, kind };
  const log = (message: string, fields: { cause?: unknown } = {}): void => {
    logged = `${message}: ${String(fields.cause)}`;
  };
  const processing = new MediaProcessing({
    tables: createTables((wanted) => {
      const row = queued;
      if (row?.state !== wanted) return undefined;
      queued = undefined;
      return {
        row,
        interruptions,
        postpone: async () => undefined,
        setInterruptions: async () => undefined,
        async queueRenditions(renditions) {
          events.push('released');
          queued = { ...ROW, kind, state: 'ready', renditions };
        },
        async markProcessed(state, renditions, isPlainFile = false) {
          const names = renditions.map(({ name }) => name).join('+');
          events.push(`${state}${isPlainFile ? ' as a file' : ''} with ${names}`);
        },
      };
    }),
    async run(_, step) {
      events.push(step);
      const rendition = { name: step, mimeType: '', sizeBytes: 1, width: 0, height: 0 };
      const outcome = outcomes[step] ?? 'interrupted';
      return { outcome, cause: `cause of ${step}`, renditions: [rendition] };
    },
    isPaused: () => false,
    ...{ clock: time, timers: time, log: { ...NOOP_LOGGER, info: log, warn: log } },
  });
  processing.start();
  processing.poll();
  await time.settle();
  return [events.join(', '), logged];
}

describe('processing a file', () => {
  it('retries after a timeout', async () => {
    const [events] = await processFile('image', { retry: 'done' });
    assert.equal(events, 'first, retry, ready with retry');
  });

  it('delivers an image as a plain file after two timeouts, and logs their cause', async () => {
    assert.deepEqual(await processFile('image', { fallback: 'unconverted' }), [
      'first, retry, fallback, ready as a file with fallback',
      'an image is delivered as a plain file: cause of retry',
    ]);
  });

  it('neither delivers nor fails a file whose location could not be removed yet', async () => {
    const [events] = await processFile('image', {}, 1);
    assert.equal(events, 'first, retry, fallback');
  });

  it('fails a file on its third interrupted attempt, unless the store is unavailable', async () => {
    assert.deepEqual(await processFile('image', {}, 2), [
      'first, retry, fallback, failed with fallback',
      'a file failed after repeated processing attempts: cause of fallback',
    ]);
    const down = { first: 'postponed', retry: 'postponed', fallback: 'postponed' } as const;
    assert.equal((await processFile('image', down, 2))[0], 'first, retry, fallback');
  });

  it('never delivers a file that the scanner rejected or could not scan', async () => {
    const [rejected] = await processFile('image', { first: 'rejected' });
    assert.equal(rejected, 'first, failed with first');
    const down = { first: 'unscanned', retry: 'unscanned', fallback: 'unscanned' } as const;
    assert.match((await processFile('image', down))[0], /fallback, failed/);
  });

  it('stores no result if the store rejects a rendition', async () => {
    assert.deepEqual(await processFile('video', { first: 'done', renditions: 'postponed' }), [
      'first, released, renditions',
      'the renditions of a file are postponed: cause of renditions',
    ]);
  });

  it('releases a video before ffmpeg runs, and keeps its cleaned copy if ffmpeg fails', async () => {
    assert.deepEqual(await processFile('video', { first: 'done' }), [
      'first, released, renditions, ready with first+renditions',
      'a file is delivered without renditions: cause of renditions',
    ]);
  });
});

describe('a file whose processing does not end', () => {
  /** Starts five servers in turn, and returns how many of them processed the file, and its final state. */
  async function restart(end: 'crash' | 'shutdown' | 'outage'): Promise<[number, string]> {
    const time = new VirtualTime();
    let [runs, interruptions, stored] = [0, 0, 'processing'];
    for (let i = 0; i < 5; i++) {
      const queue = [ROW];
      const processing = new MediaProcessing({
        tables: createTables((wanted) => {
          const row = wanted === stored ? queue.pop() : undefined;
          return (
            row && {
              row,
              interruptions,
              postpone: async () => undefined,
              setInterruptions: async (count) => void (interruptions = count),
              markProcessed: async (state) => void (stored = state),
              queueRenditions: async () => undefined,
            }
          );
        }),
        run: (_, step) =>
          new Promise((resolve) => {
            if (step === 'first') runs++;
            if (end === 'outage') resolve({ outcome: 'postponed', cause: '', renditions: [] });
          }),
        isPaused: () => false,
        ...{ clock: time, timers: time, log: NOOP_LOGGER },
      });
      processing.start();
      processing.poll();
      await time.settle();
      if (end === 'shutdown') void processing.stop();
    }
    return [runs, stored];
  }

  it('fails after the server has crashed three times', async () => {
    assert.deepEqual(await restart('crash'), [3, 'failed']);
  });

  it('keeps its attempts through shutdowns and outages of the store', async () => {
    assert.deepEqual(await restart('shutdown'), [5, 'processing']);
    assert.deepEqual(await restart('outage'), [5, 'processing']);
  });
});
