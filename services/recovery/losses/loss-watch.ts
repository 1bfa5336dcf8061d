/** Runs a node's checks for a database or file store that went back in time or split, in the background and on request. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Stores } from '../../../api/store-client/stores.ts';
import { ParleyError, toErrorMessage } from '../../../core/errors.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { Plain } from '../../../proto/codec.ts';
import type * as pb from '../../../proto/gen/parley/admin/v1/troubles_pb.ts';
import type { AdminCalls } from '../../../platform/service/admin-calls.ts';
import type { AuditLog } from '../../accounts/audit/contract.ts';
import type { Database } from '../../../platform/database/database.ts';
import type { WorkProbe, WorkTrigger } from '../../../platform/database/work-probe.ts';
import { subscribeToWrites } from '../../../platform/database/write-channel.ts';
import { listLosses } from '../inventory/losses.ts';
import { TOTAL_WRITES } from '../inventory/write-counters.ts';
import type { FileRef, FileStore } from '../../media/ports.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { listRevokedSessions } from '../../accounts/access/grace-revocations.ts';
import { hasRole, type Config } from '../../../platform/config/config.ts';
import { acceptsUploads } from '../../../platform/config/media-settings.ts';
import { Job, RETRY_MS } from '../../../platform/jobs/job.ts';
import { TriggeredJob } from '../../../platform/jobs/triggered-job.ts';
import { LOSS_JOB, REPAIR_JOB } from '../inventory/contract.ts';
import { createDatabaseProbe, createFileProbe, type CopyProbe } from './copy-probes.ts';
import { DatabaseWatch } from './database-watch.ts';
import { FileWatch } from './file-watch.ts';
import { KnownWrites } from './known-writes.ts';
import {
  DUE_REPAIRS,
  isRepairPending,
  repairRevocations,
  createRepairQueue,
} from './revocation-repair.ts';
import { SplitWatch } from './split-watch.ts';
import { runRoutine } from '../../../platform/broker-client/routine-runner.ts';
import { BrokerClient } from '../../../platform/broker-client/broker-client.ts';
import { QueueJob } from '../../../platform/jobs/queue-job.ts';

interface LossWatchDependencies {
  readonly config: Config;
  readonly membership: { readonly nodes: readonly number[] };
  /** Returns undefined until the database has been opened. */
  readonly database: () => Database | undefined;
  /** Returns undefined while the node is starting. */
  readonly stores: () => Stores | undefined;
  readonly files: FileStore | undefined;
  readonly getCalls: (node: number) => AdminCalls;
  readonly audit: AuditLog;
  readonly log: Logger;
}

const FIRST_CHECK_MS = 3000;
const CHECK_MS = 60_000;
/** A report waits this long for a repair, which is enough for a small installation. */
const REPAIR_WAIT_MS = 3000;
const REPAIR_POLL_MS = 100;
/** An unresponsive database must not delay shutdown. */
const STOP_MS = 500;

export class LossWatch {
  readonly #deps: LossWatchDependencies;
  readonly #known: KnownWrites;
  readonly #database: DatabaseWatch;
  readonly #files: FileWatch;
  readonly #splits: readonly SplitWatch[];
  readonly #stopping = new AbortController();
  #jobs: readonly Job[] = [];
  #repairJob: Job | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(deps: LossWatchDependencies) {
    this.#deps = deps;
    this.#known = new KnownWrites(deps.config.dataDir);
    const parts = {
      ...deps,
      node: deps.config.nodeId,
      known: this.#known,
      database: () => this.requireDatabase(),
      files: () => this.#getFiles(),
    };
    this.#database = new DatabaseWatch(parts);
    this.#files = new FileWatch(parts);
    this.#splits = (['database', 'files'] as const).map(
      (store) => new SplitWatch({ ...parts, store, probe: () => this.getProbe(store) }),
    );
  }

  /** `identity` names the cluster and its epoch. */
  start(identity: string, probe: WorkProbe): void {
    if (this.#jobs.length > 0) return;
    this.#known.load(identity);
    const database = this.#database;
    this.#unsubscribe = subscribeToWrites((table) => database.onWrite(table));
    const shared = { ...LOSS_JOB, timers: REAL_TIMERS, log: this.#deps.log };
    const whenWritten = probe.whenNumber(TOTAL_WRITES, (total) => database.needsCheck(total), {
      isShared: true,
    });
    // The health checks report a store that cannot be checked.
    const check = async (): Promise<void> => {
      await this.#checkStores(this.#deps.membership.nodes, true);
    };
    this.#repairJob = this.#createRepairJob(probe);
    this.#jobs = [
      this.#repairJob,
      new TriggeredJob(whenWritten, {
        ...shared,
        retryMsMax: RETRY_MS,
        // The probe also fires while the database is being opened.
        run: async () => this.#deps.database() && database.check.run(),
      }),
      new Job({ ...shared, firstWait: FIRST_CHECK_MS, everyMs: CHECK_MS, run: check }),
    ];
    for (const job of this.#jobs) job.start();
  }

  async stop(): Promise<void> {
    this.#unsubscribe?.();
    for (const job of this.#jobs) void job.stop();
    if (this.#database.hasUncountedWrites)
      await Promise.race([Promise.allSettled([this.#database.check.run()]), sleep(STOP_MS)]);
    this.#stopping.abort();
    await this.#known.save();
  }

  onFileStored(file: FileRef): void {
    this.#files.onStored(file);
  }

  /** Returns this node's part of the report. */
  async check(nodes: readonly number[], isRoutine: boolean): Promise<Plain<pb.LossReport>> {
    const database = this.requireDatabase();
    const { splits, unchecked } = await this.#checkStores(nodes, isRoutine);
    const untilMs = REAL_CLOCK.monotonicMs() + REPAIR_WAIT_MS;
    let repairing = await isRepairPending(database);
    if (repairing && this.#deps.stores() !== undefined) this.#repairJob?.wake();
    while (repairing && REAL_CLOCK.monotonicMs() < untilMs) {
      await sleep(REPAIR_POLL_MS, undefined, { ref: false });
      repairing = await isRepairPending(database);
    }
    return { losses: await listLosses(database), splits, unchecked, repairing };
  }

  /** Returns undefined if this node does not use the store. */
  getProbe(store: string): CopyProbe | undefined {
    if (store === 'database')
      return createDatabaseProbe(this.requireDatabase(), this.#deps.config.nodeId);
    const files = store === 'files' ? this.#getFiles() : undefined;
    return files && createFileProbe(files);
  }

  requireDatabase(): Database {
    const database = this.#deps.database();
    if (database !== undefined && !this.#stopping.signal.aborted) return database;
    throw new ParleyError('BACKEND_UNAVAILABLE', 'the accounts database is unavailable');
  }

  /** Never rejects, so that an outage of one store does not hide a problem with the other. */
  async #checkStores(
    nodes: readonly number[],
    isRoutine: boolean,
  ): Promise<Pick<Plain<pb.LossReport>, 'splits' | 'unchecked'>> {
    const node = this.#deps.config.nodeId;
    const results = await Promise.allSettled([
      this.#database.check.run().then(() => []),
      this.#files.check.run().then(() => []),
      ...this.#splits.map((watch) => watch.check(nodes, isRoutine)),
    ]);
    const splits = results.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
    if (this.#database.isBehind)
      splits.push({
        node,
        what: 'uses an older copy of the database, and cannot write to it',
        advice:
          'point PARLEY_POSTGRES_URL at the primary, and follow docs/operate/recover-from-a-failure.md',
      });
    const unchecked = results.flatMap((one) =>
      one.status === 'rejected' ? [{ node, what: toErrorMessage(one.reason), advice: '' }] : [],
    );
    return { splits, unchecked };
  }

  #getFiles(): FileStore | undefined {
    const { config, files } = this.#deps;
    return hasRole(config, 'gateway') && acceptsUploads(config) ? files : undefined;
  }

  #createRepairJob(probe: WorkProbe): Job {
    const deps = this.#deps;
    // The probe also fires while the node is starting.
    const whenDue: WorkTrigger = (fire) =>
      probe.whenExists(DUE_REPAIRS)(() => deps.database() && deps.stores() && fire());
    return new QueueJob({
      ...{ ...REPAIR_JOB, clock: REAL_CLOCK, timers: REAL_TIMERS, log: deps.log },
      ...{ whenDue, firstWait: whenDue, concurrency: 1 },
      getQueue: () => createRepairQueue(this.requireDatabase()),
      work: async (repair, checkpoint) => {
        const stores = deps.stores();
        if (stores === undefined) return;
        const options = {
          ...deps,
          database: this.requireDatabase(),
          listRevokedSessions: (user: Uint8Array) =>
            runRoutine(listRevokedSessions(user, true), { broker: new BrokerClient(stores) }),
          nowMs: () => REAL_CLOCK.nowMs(),
          signal: this.#stopping.signal,
        };
        await repairRevocations(options, repair, checkpoint);
      },
    });
  }
}
