/** Starts the media service for uploaded files on the main thread, with the configured file store. */
import { FEATURE_LEVEL } from '../../broker/conversation/features.ts';
import { getSettingsKey } from '../../broker/placement/shard-settings.ts';
import { SEQUENCE_MAX } from '../../core/ids.ts';
import { listShardBatches } from '../../core/shard-count.ts';
import { ignoreReason } from '../../core/errors.ts';
import { DAY, MINUTE } from '../../core/units.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { AttachmentScans } from './attachment-scans.ts';
import { DeletionScanner } from './deletion-scanner.ts';
import { LinkPreviews } from './link-previews.ts';
import { Media } from './media.ts';
import { MediaTables } from './media-tables.ts';
import { ReferenceTracker, type MessageReader } from './reference-tracker.ts';
import { NameEncryption } from './name-encryption.ts';
import { PlaintextLinks } from './plaintext-links.ts';
import type { FileStore } from './ports.ts';
import { MediaProcessing } from './processing.ts';
import type { Config } from '../../platform/config/config-table.ts';
import type { BrokerClient } from '../../platform/broker-client/broker-client.ts';
import { getMediaPriority, getDirectorySlice } from '../../platform/config/media-settings.ts';
import { PreviewFetcher } from './preview-fetcher.ts';
import type { ProcessJob } from './process-job.ts';
import { createProcessRunner } from './process-runner.ts';
import { REAL_CLOCK, REAL_RANDOM, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { getOutboundProxy } from '../../platform/outbound/proxy.ts';
import { Job } from '../../platform/jobs/job.ts';
import { TableWalk } from '../../platform/jobs/table-walk.ts';
import { StorageLimits } from './storage-limits.ts';
import { openFileDisk } from './file-disk.ts';
import { COLLECTION_JOB } from './contract.ts';
import type { ServiceOptions } from '../../platform/service/descriptor.ts';
import { ProbedService } from '../../platform/outbound/probed-service.ts';
import { OutageFilter } from './outage-filter.ts';
import { UploadPieces } from './upload-pieces.ts';
import { probeScanner } from './scanner-check.ts';

interface MediaRuntimeOptions extends ServiceOptions {
  readonly applications: {
    get(id: number): { readonly storageBytesMax?: number | undefined } | undefined;
  };
  readonly services: { readonly privacy: { waitForHolds(): Promise<void> } };
  readonly getFileStore: () => FileStore;
  readonly fileHealth: ProbedService | undefined;
}

const SCANNER_PROBE_MS_MAX = 8_000;
const COLLECT_MS = 60_000;
const LINK_RETRY_MS = 10_000;
const PIECE_SWEEP_MS = 60 * MINUTE;
/** The pause between the batches of a backlog. */
const BACKLOG_MS = 1_000;

export class MediaRuntime {
  readonly service: Media;
  readonly #uses: ReferenceTracker;
  readonly #processing: MediaProcessing;
  readonly #scans: AttachmentScans | undefined;
  readonly #scanner: ProbedService | undefined;
  readonly #previewFetcher: PreviewFetcher;
  readonly #stopping = new AbortController();
  readonly jobs: readonly Job[];

  constructor(options: MediaRuntimeOptions) {
    const { config, database, secret, broker, log } = options;
    const files = options.getFileStore();
    this.#previewFetcher = new PreviewFetcher(config);
    const names = new NameEncryption(secret);
    const limits = new StorageLimits({
      database,
      disk: openFileDisk(config),
      getBytesMax: (scope) =>
        scope === 'server'
          ? config.mediaTotalBytesMax
          : (options.applications.get(scope)?.storageBytesMax ?? 0),
      clock: REAL_CLOCK,
    });
    const tables = new MediaTables(database, names, options.declaredTables, limits);
    const shared = { tables, files, settings: config, clock: REAL_CLOCK };
    this.#uses = new ReferenceTracker({
      ...shared,
      messages: createMessageReader(broker),
      canEndLinks: createLevelCheck(broker),
      log,
    });
    const { scanner, rejectsSamples } = watchScanner(config.mediaScanCommand, log);
    this.#scanner = scanner;
    const { run, isPaused } = new OutageFilter({
      store: options.fileHealth,
      scanner,
      rejectsSamples,
      run: createProcessRunner(
        { store: describeStore(config, secret), scan: config.mediaScanCommand },
        getMediaPriority(config),
      ),
      clock: REAL_CLOCK,
    });
    const processOptions = { tables, run, isPaused, clock: REAL_CLOCK, timers: REAL_TIMERS, log };
    this.#processing = new MediaProcessing(processOptions);
    for (const service of [options.fileHealth, this.#scanner])
      service?.onChange(() => this.#processing.poll());
    this.#scans = config.mediaScanCommand === '' ? undefined : new AttachmentScans(processOptions);
    const readers = { scans: this.#scans, plaintext: new PlaintextLinks({ ...shared, secret }) };
    const [uses, processing, random] = [this.#uses, this.#processing, REAL_RANDOM];
    const cards = new LinkPreviews({
      ...shared,
      random,
      fetchPage: (url) => this.#previewFetcher.fetchPage(url),
    });
    const pieces = new UploadPieces({ ...shared, secret });
    this.service = new Media({ ...shared, ...readers, pieces, uses, processing, cards, random });
    const periodic = { timers: REAL_TIMERS, log, everyMs: COLLECT_MS };
    const journal = broker.createEventSource(options.shards);
    const deletions = new DeletionScanner({ database, broker, journal });
    let hasMore = false;
    let sweepMs = 0;
    const collect = async (job: Job): Promise<number | undefined> => {
      // A hold that was added while the server was stopped has not marked its files yet.
      await options.services.privacy.waitForHolds();
      try {
        if (!hasMore) await deletions.scan(job);
      } finally {
        hasMore = false;
        hasMore = await uses.collect(this.#stopping.signal, () => job.recordProgress());
      }
      const nowMs = REAL_CLOCK.nowMs();
      if (nowMs >= sweepMs) {
        sweepMs = nowMs + PIECE_SWEEP_MS;
        await files.pieces.removeOrphans(nowMs - DAY).catch(ignoreReason('BACKEND_UNAVAILABLE'));
      }
      return hasMore ? BACKLOG_MS : undefined;
    };
    this.jobs = [
      new Job({ ...periodic, ...COLLECTION_JOB, firstWait: Infinity, run: collect }),
      this.#createSweepJob(options),
      this.#createLinkJob(log),
    ];
  }

  start(): void {
    this.#processing.start();
  }

  async stop(): Promise<void> {
    this.#previewFetcher.stop();
    this.#scans?.stop();
    this.#scanner?.stop();
    this.#stopping.abort();
    await this.#processing.stop();
  }

  readonly metrics = (): [] => [];

  #createLinkJob(log: Logger): Job {
    const run = async (job: Job): Promise<undefined> => {
      await this.#uses.retryLinks(this.#stopping.signal, () => job.recordProgress());
    };
    return new Job({ ...COLLECTION_JOB, timers: REAL_TIMERS, everyMs: LINK_RETRY_MS, log, run });
  }

  #createSweepJob({ database, services, log }: MediaRuntimeOptions): Job {
    const timing = { timers: REAL_TIMERS, everyMs: COLLECT_MS, firstWait: Infinity };
    const walk = new TableWalk({
      database,
      name: 'media',
      everyMs: COLLECT_MS,
      visitPage: (after) => this.#uses.sweepPage(after, () => job.recordProgress()),
    });
    const run = (): Promise<number | undefined> =>
      services.privacy.waitForHolds().then(() => walk.step());
    const job: Job = new Job({ ...timing, ...COLLECTION_JOB, log, run });
    return job;
  }
}

function watchScanner(
  command: string,
  log: Logger,
): { readonly scanner?: ProbedService; readonly rejectsSamples: () => boolean } {
  let isRejecting = false;
  const rejectsSamples = (): boolean => isRejecting;
  if (command === '') return { rejectsSamples };
  const scanner = new ProbedService({
    async probe() {
      const cause = await probeScanner(command);
      if (cause !== undefined && !isRejecting)
        log.warn('the virus scanner is unavailable, or accepts only some file types', { cause });
      isRejecting = cause !== undefined;
    },
    waitMsMax: SCANNER_PROBE_MS_MAX,
    clock: REAL_CLOCK,
    timers: REAL_TIMERS,
  });
  scanner.onChange((outage) => {
    if (outage === undefined) log.info('the virus scanner is available again');
    else log.warn('the virus scanner is unavailable, so new files wait', { cause: outage.message });
  });
  return { scanner, rejectsSamples };
}

/** Describes the same file store for a child process. */
export function describeStore(config: Config, secret: Uint8Array): ProcessJob['store'] {
  const slice = getDirectorySlice(config, secret);
  if (slice === undefined) return { s3Url: config.mediaS3Url.reveal(), proxy: getOutboundProxy() };
  const toBase64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
  return { ...slice, secret: toBase64(slice.secret), linkKey: toBase64(slice.linkKey) };
}

/** Checks every shard, because any broker that still holds the upgrade can be rolled back. A level is never lowered. */
function createLevelCheck(broker: BrokerClient): () => Promise<boolean> {
  let isReached = false;
  const hasLevel = (shard: number): Promise<true | undefined> =>
    broker
      .requireLevel(getSettingsKey(shard), FEATURE_LEVEL.endedLinks)
      .then(() => true as const, ignoreReason('FEATURE_DISABLED'));
  return async () => {
    for (const shards of isReached ? [] : listShardBatches(broker.shardCount))
      if ((await Promise.all(shards.map(hasLevel))).includes(undefined)) return false;
    isReached = true;
    return true;
  };
}

function createMessageReader(broker: BrokerClient): MessageReader {
  const journal = broker.journal;
  const listAfter = (
    conversation: Uint8Array,
    through: number,
  ): ReturnType<typeof journal.readState> =>
    journal.readState(conversation, { through, changesThrough: SEQUENCE_MAX });
  return {
    listAfter,
    isQuarantined: (conversation) => broker.isQuarantined(conversation),
    getHead: async (conversation) =>
      (await listAfter(conversation, SEQUENCE_MAX - 1))?.conversation?.head ?? 0,
    getGroupImage: async (conversation) =>
      (await listAfter(conversation, SEQUENCE_MAX - 1))?.conversation?.pictureMediaId ?? '',
    isHeld: async (conversation) =>
      (await listAfter(conversation, SEQUENCE_MAX - 1))?.held === true,
  };
}
