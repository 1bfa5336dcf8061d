/** Runs import jobs on a node that accepts uploads. */
import { ParleyError } from '../../../core/errors.ts';
import { FieldCipher } from '../../../platform/database/field-cipher.ts';
import { findChannelConflicts } from './channel-conflicts.ts';
import type { JobHost, ForkImport } from './contract.ts';
import { ImportJobs } from './import-jobs.ts';
import { JobRunner } from './job-runner.ts';
import { DUE_JOB, JobTable } from './job-table.ts';
import { deriveUploadSecret, EncryptedUploads } from '../../media/encrypted-uploads.ts';
import { UploadPieces } from '../../media/upload-pieces.ts';
import { FileDisk } from '../../media/file-disk.ts';
import { stopIdleLauncher } from '../../../platform/system/launcher-client.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import type { Config } from '../../../platform/config/config-table.ts';
import { describeStore } from '../../media/media-runtime.ts';
import { getOutboundProxy } from '../../../platform/outbound/proxy.ts';
import { checkExpectedMemory } from './expected-memory.ts';
import { findMemoryLimit } from '../../../platform/system/machine-resources.ts';
import type { ServiceOptions } from '../../../platform/service/descriptor.ts';
import type { Administration } from '../../accounts/identity/users/administration.ts';
import type { FileStore } from '../../media/ports.ts';

interface ImportServiceOptions extends ServiceOptions {
  readonly accounts: { requireOpen(): { readonly administration: Administration } };
  readonly getFileStore: () => FileStore;
  readonly forkImport: ForkImport;
}

export class ImportService extends ImportJobs {
  readonly jobs: readonly JobRunner[];
  readonly metrics = (): [] => [];

  constructor(options: ImportServiceOptions) {
    const { config, database, broker, shards, secret, accounts, probe, log } = options;
    const files = options.getFileStore();
    const cipher = new FieldCipher();
    cipher.setSecret(secret);
    const table = new JobTable(database, cipher);
    const store = describeStore(config, secret);
    const requireSpace: JobHost['requireSpace'] = async (historyBytes, fileBytes) => {
      await requireDiskSpace(config, config.dataDir, historyBytes);
      // Both directories are usually on one disk.
      if ('directory' in store)
        await requireDiskSpace(config, store.directory, historyBytes + fileBytes);
    };
    const uploadSecret = deriveUploadSecret(secret);
    const uploads = new EncryptedUploads(files, uploadSecret);
    // A directory encrypts every file.
    const encryptsUploads = 's3Url' in store;
    const shared = { table, files, clock: REAL_CLOCK };
    const runner = new JobRunner({
      ...{ ...shared, node: config.nodeId, timers: REAL_TIMERS, log },
      files: uploads,
      whenDue: probe.whenExists(DUE_JOB),
      startProcess: ({ jobId, file, details }, host) =>
        options.forkImport(jobId, details.choices === undefined, {
          ...host,
          finish: (outcome) => host.finish(checkExpectedMemory(outcome, findMemoryLimit())),
          reportProgress: (progress) => {
            if (progress.step === 'files' && progress.done === progress.total) stopIdleLauncher();
            return host.reportProgress(progress);
          },
          requireSpace,
          getWork: async () => ({
            file,
            details,
            store,
            uploadSecret: Buffer.from(uploadSecret).toString('base64'),
            slackUrl: config.slackUrl,
            proxy: getOutboundProxy(),
          }),
          findChannelConflicts: (source, channels) =>
            findChannelConflicts({ broker, shards }, source, channels),
        }),
    });
    const findEmail = async (username: string): Promise<string> => {
      const { administration } = accounts.requireOpen();
      // The caller may be a service token.
      const user = await administration.user(username).catch(() => undefined);
      return user === undefined ? '' : (await administration.signIn.getMethods(user.userId)).email;
    };
    const pieces = new UploadPieces({ ...shared, secret });
    const upload = { uploads, encryptsUploads, pieces, publicUrl: config.publicUrl };
    super({ ...shared, ...upload, runner, requireSpace, findEmail });
    this.jobs = [runner];
  }

  stop(): void {}
}

async function requireDiskSpace(config: Config, folder: string, bytes: number): Promise<void> {
  const { uploadBytes } = await new FileDisk(folder, config.diskFreePercentMin).measure();
  const usable = Math.max(0, uploadBytes);
  if (bytes > usable)
    throw new ParleyError(
      'QUOTA_EXCEEDED',
      `this export needs ${Math.ceil(bytes / 1e6)} MB in ${folder}, but only ${Math.floor(usable / 1e6)} MB are available: free some disk space, then try again`,
    );
}
