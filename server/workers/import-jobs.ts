/** Connects import jobs (services/import-export/jobs) to a running node. */
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { ParleyError } from '../../core/errors.ts';
import { resolveThreadFile } from '../../core/thread-file.ts';
import { toRejection } from '../../gateways/grpc/grpc-calls.ts';
import { ADMIN_METHODS } from '../../platform/service/admin-calls.ts';
import { Database } from '../../platform/database/database.ts';
import type { DatabaseTarget } from '../../platform/database/database-target.ts';
import { FieldCipher } from '../../platform/database/field-cipher.ts';
import { findChannelConflicts } from '../../services/import-export/jobs/channel-conflicts.ts';
import type { JobHost, JobProcess } from '../../services/import-export/jobs/contract.ts';
import {
  ImportJobs,
  type ImportJobHandlers,
} from '../../services/import-export/jobs/import-jobs.ts';
import { JobRunner } from '../../services/import-export/jobs/job-runner.ts';
import { DUE_JOB, JobTable } from '../../services/import-export/jobs/job-table.ts';
import { FileDisk } from '../../services/media/file-disk.ts';
import { inheritedEnvironment, stopIdleLauncher } from '../../platform/system/launcher-client.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import type { BrokerReader } from '../../platform/broker-client/broker-reader.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { hasRole } from '../../platform/config/config.ts';
import { acceptsUploads } from '../../platform/config/media-settings.ts';
import { divideMemory } from '../../platform/config/memory-budget.ts';
import { serveCalls } from '../../cluster/links/rpc.ts';
import { conserveHeaps } from '../threads/heap-flags.ts';
import { describeStore } from '../../services/media/media-runtime.ts';
import type { WorkersOptions } from './workers-options.ts';
import { getOutboundProxy } from '../../platform/outbound/proxy.ts';
import { checkExpectedMemory } from '../../services/import-export/jobs/expected-memory.ts';
import { pickChainVariables, usesCredentialChain } from '../../platform/outbound/s3-access.ts';
import { findContainerLimit, findMemoryLimit } from '../../platform/system/machine-resources.ts';
import { MemoryGuard } from '../../platform/system/memory-guard.ts';
import { getPoolSizes } from '../../platform/system/pool-sizes.ts';

const PROGRAM = fileURLToPath(resolveThreadFile('./import-process', import.meta.url));
/** The import shares memory with the server's growing caches. A dry run does not, so it collects garbage less often. */
const IMPORT_FLAGS = [
  '--max-semi-space-size=2',
  '--heap-growing-percent=30',
  '--optimize-for-size',
];
const DRY_RUN_FLAGS = ['--max-semi-space-size=16', '--heap-growing-percent=60'];
/** On a smaller host, the dry run uses the import's flags. */
const DRY_RUN_HEAP_MB_MIN = 1024;
const GC_FLAGS = ['--single-threaded-gc', '--expose-gc'];

export interface RunningImportJobs {
  readonly handlers: ImportJobHandlers;
  stop(): Promise<void>;
}

/** Returns undefined unless this node accepts uploads. */
export function startImportJobs(
  options: WorkersOptions,
  target: DatabaseTarget,
  broker: BrokerReader,
): RunningImportJobs | undefined {
  const { config, cluster, secret, fileStore: files, accounts, probe, log } = options;
  if (!hasRole(config, 'gateway') || !acceptsUploads(config)) return undefined;
  if (secret === undefined || files === undefined) return undefined;
  const cipher = new FieldCipher();
  cipher.setSecret(secret);
  const database = new Database({ target, poolMax: 1 });
  const table = new JobTable(database, cipher);
  const store = describeStore(config, secret);
  const requireSpace: JobHost['requireSpace'] = async (historyBytes, fileBytes) => {
    await requireDiskSpace(config, config.dataDir, historyBytes);
    // Both directories are usually on one disk.
    if ('directory' in store)
      await requireDiskSpace(config, store.directory, historyBytes + fileBytes);
  };
  const shared = { table, files, clock: REAL_CLOCK };
  const runner = new JobRunner({
    ...{ ...shared, node: config.nodeId, timers: REAL_TIMERS, log },
    whenDue: probe.whenExists(DUE_JOB),
    startProcess: ({ jobId, file, details }, host) =>
      forkJob(options, details.choices === undefined, {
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
          slackUrl: config.slackUrl,
          proxy: getOutboundProxy(),
        }),
        findChannelConflicts: (source, channels) =>
          findChannelConflicts({ broker, shards: () => cluster.shards }, source, channels),
        callAdmin: async (name, request) => {
          const method = ADMIN_METHODS.find((each) => each.name === name);
          if (method === undefined)
            throw new ParleyError('PROTOCOL_UNSUPPORTED', `unknown method ${name}`);
          const operator = { by: '', from: `import ${jobId}`, name: '' };
          return options.admin.dispatch(method, request, operator).catch((thrown: unknown) => {
            throw toRejection(thrown);
          });
        },
      }),
  });
  const findEmail = async (username: string): Promise<string> => {
    const { administration } = accounts.requireOpen();
    // The caller may be a service token.
    const user = await administration.user(username).catch(() => undefined);
    return user === undefined ? '' : (await administration.signIn.getMethods(user.userId)).email;
  };
  runner.start();
  return {
    handlers: new ImportJobs({ ...shared, runner, requireSpace, findEmail }),
    stop: async () => {
      await runner.stop();
      await database.stop();
    },
  };
}

function forkJob({ config, log }: WorkersOptions, isDryRun: boolean, host: JobHost): JobProcess {
  const heapMb = getPoolSizes().jobHeapMb;
  const child = fork(PROGRAM, {
    execArgv: [
      `--max-old-space-size=${heapMb}`,
      ...(isDryRun && heapMb >= DRY_RUN_HEAP_MB_MIN ? DRY_RUN_FLAGS : IMPORT_FLAGS),
      ...GC_FLAGS,
    ],
    env: {
      ...inheritedEnvironment(),
      // An import can outlast temporary credentials, so its process renews them itself.
      ...(usesCredentialChain(config.mediaS3Url.reveal()) && pickChainVariables(process.env)),
      // Makes glibc return large buffers to the system when they are freed.
      MALLOC_MMAP_THRESHOLD_: '1048576',
      // Smaller buffers are reused, because faulting their pages in again would take most of the CPU time.
      MALLOC_TRIM_THRESHOLD_: '4194304',
      MALLOC_ARENA_MAX: '2',
      // The spool goes here, because /tmp is often small or in memory.
      TMPDIR: config.dataDir,
    },
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  });
  if (!isDryRun) child.once('close', conserveHeaps(divideMemory(config).heapGrowthPercent));
  const port: Parameters<typeof serveCalls>[0] = {
    on: (event, listener) => child.on(event, listener),
    // The callback discards the error for a process that has exited.
    postMessage: (message) => void child.send(message, () => undefined),
  };
  serveCalls(port, log, host);
  const kill = (): void => void child.kill('SIGKILL');
  const guard = new MemoryGuard({ findLimit: findContainerLimit, timers: REAL_TIMERS });
  const endWatch = guard.watch({ pid: child.pid, heapMb, kill });
  const ended = new Promise<string | null>((resolve) => {
    child.on('error', () => resolve(null));
    child.on('exit', (_, signal) => resolve(signal));
  });
  return { exited: ended.then((signal) => ({ signal, memoryFailure: endWatch(signal) })), kill };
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
