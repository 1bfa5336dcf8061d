/**
 * The work of the backup processes in a cluster. All nodes wait until the coordinator holds its lease, pin their shards
 * at the same moment, and only then copy. Each process exits after a failure, which also ends its pending work.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ParleyError, toParleyError } from '../../../../core/errors.ts';
import type { AdminCalls } from '../../../../platform/service/admin-calls.ts';
import { RelayedStorage } from '../store/relayed-storage.ts';
import type { ClusterJob } from '../backup-job.ts';
import type { BackupProgress } from '../backup-progress.ts';
import { createStepCaller, type StepCaller } from './backup-steps.ts';
import { BackupStore } from '../store/backup-store.ts';
import type { BackupContents } from './create-backup.ts';
import { acquireBackupLock, loadBackupKey } from '../store/open-backups.ts';
import { pinStore } from './pinned-data.ts';
import { storeShare, type ShareOptions, type StoredShare } from './store-share.ts';

const BARRIER_POLL_MS = 50;
const POLL_MS = 300;
const NO_ACCOUNTS =
  'accounts and files are missing, because no node with access to them was running';

/** A failure that another attempt may avoid by leaving out the node. */
export class ShareError extends ParleyError {
  readonly node: number;

  constructor(node: number, cause: unknown) {
    super('BACKEND_UNAVAILABLE', toParleyError(cause).message, {}, { cause });
    this.node = node;
  }
}

/** Runs on the coordinator. */
export function collectShares(options: ShareOptions, job: ClusterJob): Promise<BackupContents> {
  const { plan, token } = job;
  const progress = new Map<number, BackupProgress>();
  const sum = (field: keyof BackupProgress): number =>
    [...progress.values()].reduce((total, one) => total + one[field], 0);
  return options.node.withAdmin(async (admin) => {
    const shares = plan.shares.map(({ node }) => {
      const onProgress = (doneBytes: number, allBytes: number): void => {
        progress.set(node, { doneBytes, allBytes });
        options.onProgress?.(sum('doneBytes'), sum('allBytes'));
      };
      if (node === plan.coordinator) return storeOwnShare({ ...options, onProgress }, job, admin);
      return waitForShare(createStepCaller(admin, node, token), onProgress).catch(blame(node));
    });
    return {
      shares: await Promise.all(shares),
      stores: plan.shares.flatMap(({ node, shards }) =>
        shards.length > 0 ? { node, shards } : [],
      ),
      gaps: plan.shares.some(({ hasAccounts }) => hasAccounts) ? [] : [NO_ACCOUNTS],
    };
  });
}

/** Runs on each other node. Rejects as soon as the coordinator is gone or has abandoned the attempt. */
export function contributeShare(
  options: Omit<ShareOptions, 'backups'>,
  job: ClusterJob,
): Promise<StoredShare> {
  const { config } = options.node;
  const unlock = acquireBackupLock(config.dataDir);
  const work = options.node.withAdmin((admin) => {
    const call = createStepCaller(admin, job.plan.coordinator, job.token);
    const backups = new BackupStore(new RelayedStorage(call, config.nodeId), loadBackupKey(config));
    let isReady = false;
    const watchCoordinator = async (): Promise<never> => {
      for (;;) {
        await sleep(10 * POLL_MS);
        if (isReady) await call('arrive', { from: config.nodeId, stage: 'ready' });
      }
    };
    const share = storeOwnShare({ ...options, backups }, job, admin, () => (isReady = true));
    return Promise.race([share, watchCoordinator()]);
  });
  return work.finally(unlock);
}

async function storeOwnShare(
  options: ShareOptions,
  { plan, token }: ClusterJob,
  admin: AdminCalls,
  onReady?: () => void,
): Promise<StoredShare> {
  const { node } = options;
  const from = node.config.nodeId;
  const { shardCount, shares } = plan;
  const { shards = [], hasAccounts = false } = shares.find((share) => share.node === from) ?? {};
  const call = createStepCaller(admin, plan.coordinator, token);
  const waitForAll = async (stage: 'ready' | 'pinned'): Promise<void> => {
    while ((await call('arrive', { from, stage })).count < shares.length)
      await sleep(BARRIER_POLL_MS);
  };
  return storeShare(options, {
    ...{ shards, shardCount, hasAccounts },
    pin: async () => {
      await waitForAll('ready');
      onReady?.();
      if (shards.length === 0) return undefined;
      return pinStore(node, { shards, shardCount }).catch(blame(from));
    },
    waitForOthers: () => waitForAll('pinned'),
  });
}

async function waitForShare(
  call: StepCaller,
  onProgress: (doneBytes: number, allBytes: number) => void,
): Promise<StoredShare> {
  for (; ; await sleep(POLL_MS)) {
    const { outcome, doneBytes, allBytes } = await call('pollShare', {});
    if (outcome?.is === 'contributed') return outcome.share;
    if (outcome?.is === 'failed') throw new ParleyError('BACKEND_UNAVAILABLE', outcome.why);
    onProgress(doneBytes, allBytes);
  }
}

function blame(node: number): (cause: unknown) => never {
  return (cause) => {
    throw new ShareError(node, cause);
  };
}
