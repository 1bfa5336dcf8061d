/** `import-job`: the memory and CPU time of an import through the console's HTTP routes. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, openAsBlob, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { call, createUsers } from '../../tests/harness/users/accounts.ts';
import { getModuleUrl } from '../../tests/harness/checkout.ts';
import { getProcessTree, readCpuSeconds, readResidentBytes } from '../../tests/harness/machine.ts';
import { computeRatios } from '../compare/medians.ts';
import type { BenchOptions, Report } from '../options.ts';
import { startServer, type ServerUnderLoad } from '../load/server-process.ts';
import { writeExport } from './slack-export.ts';

type CallAdmin = <T = Job>(method: string, body?: object) => Promise<T>;

interface Job {
  readonly jobId: string;
  readonly partBytes: number;
  readonly state?: string;
  readonly error?: string;
  readonly summary?: { readonly counts: readonly { kind: string; imported?: number }[] };
}

interface Stage {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly addedMb: number;
  readonly addedMbByProcess: Readonly<Record<string, number>>;
}

const SERVICE = '/parley.admin.v1.AdminService/';
/** The console polls a running job this often. */
const POLL_MS = 1000;
const SAMPLE_MS = 500;
/** A server releases about 60 MB after it starts, which would hide as much of the growth. */
const SETTLE_MS = 35_000;
const CHILDREN = /import-process|process-file|launcher|postgres/;

export async function runImportJob(options: BenchOptions): Promise<Report> {
  // A process that fills the compile cache keeps the TypeScript compiler in memory, which a packaged server never loads.
  await importOnNewServer({ ...options, megabytes: 1, messages: 40 }, 0);
  return importOnNewServer(options, SETTLE_MS);
}

async function importOnNewServer(options: BenchOptions, settleMs: number): Promise<Report> {
  const server = await startServer();
  const folder = mkdtempSync(join(tmpdir(), 'parley-bench-import-'));
  try {
    return await measureImport(server, join(folder, 'export.zip'), options, settleMs);
  } finally {
    rmSync(folder, { recursive: true, force: true });
    await server.stop();
  }
}

async function measureImport(
  server: ServerUnderLoad,
  path: string,
  options: BenchOptions,
  settleMs: number,
): Promise<Report> {
  const { pid = 0, url } = server;
  const { messages } = options;
  const callAdmin = await signUpAdmin(server);
  const settled = sleep(settleMs);
  const files = await writeExport(path, options);
  const readerCpuSeconds = await measureReader(path);
  const file = await openAsBlob(path);
  await settled;
  const idle = readMemory(pid);
  let job = await callAdmin('CreateImportJob', { fileName: 'export.zip', sizeBytes: file.size });
  const runStage = async (method: string, expected: string): Promise<void> => {
    await callAdmin(method, { jobId: job.jobId });
    do {
      await sleep(POLL_MS);
      job = await callAdmin('GetImportJob');
    } while (job.state === 'checking' || job.state === 'importing');
    assert.equal(job.state, expected, job.error);
    const counts = new Map(job.summary?.counts.map(({ kind, imported = 0 }) => [kind, imported]));
    assert.deepEqual([counts.get('messages'), counts.get('files')], [messages, files]);
  };
  const stages = {
    upload: await measureStage(pid, idle, () => uploadParts(url, callAdmin, job, file)),
    dryRun: await measureStage(pid, idle, () => runStage('CheckImportJob', 'ready')),
    import: await measureStage(pid, idle, () => runStage('StartImportJob', 'done')),
  };
  return {
    exportMb: Math.round(file.size / 1e6),
    messages,
    files,
    idleMb: Math.round(sum(idle)),
    addedMb: Math.max(...Object.values(stages).map(({ addedMb }) => addedMb)),
    readerCpuSeconds,
    dryRunCpuRatio: computeRatios(stages.dryRun.cpuSeconds, readerCpuSeconds),
    ...stages,
  };
}

async function signUpAdmin(server: ServerUnderLoad): Promise<CallAdmin> {
  const [admin] = await createUsers(server.url, 'operator', 1);
  await server.runJsonCommand(['user', 'role', 'operator0', 'admin']);
  return async <T>(method: string, body: object = {}) => {
    const token = admin?.accessToken ?? '';
    const response = await call(server.url, 'POST', SERVICE + method, { body, token });
    assert.equal(response.status, 200, `${method}: ${JSON.stringify(response.body)}`);
    return response.body as T;
  };
}

async function uploadParts(
  base: string,
  callAdmin: CallAdmin,
  { jobId, partBytes }: Job,
  file: Blob,
): Promise<void> {
  for (let number = 1; (number - 1) * partBytes < file.size; number++) {
    const body = await file.slice((number - 1) * partBytes, number * partBytes).bytes();
    const sha256 = createHash('sha256').update(body).digest('base64');
    const { url } = await callAdmin<{ url: string }>('CreateImportPartLink', {
      jobId,
      number,
      sha256,
    });
    const response = await fetch(new URL(url, base), { method: 'PUT', body });
    assert.ok(response.ok, await response.text());
  }
}

/** Returns the CPU seconds of a process that only parses the local zip. It reads no attachments and validates no messages. */
async function measureReader(path: string): Promise<number> {
  // `--against` may name a checkout of 0.7.0, which has these modules in one folder.
  const isFlat = existsSync(new URL(getModuleUrl('services/import-export/archive.ts')));
  const quote = (path: string): string =>
    JSON.stringify(getModuleUrl(`services/import-export/${isFlat ? path.split('/')[1] : path}.ts`));
  const program = `
    import { openArchive } from ${quote('formats/archive')};
    import { ImportReport } from ${quote('import/import-report')};
    import { readHistory } from ${quote('import/read-history')};
    await readHistory(await openArchive(process.argv[1], () => {}), undefined, new ImportReport());
    const { user, system } = process.cpuUsage();
    console.log(((user + system) / 1e6).toFixed(2));`;
  const args = ['--input-type=module', '--eval', program, path];
  return Number((await promisify(execFile)(process.execPath, args)).stdout);
}

async function measureStage(
  server: number,
  idle: ReadonlyMap<string, number>,
  work: () => Promise<void>,
): Promise<Stage> {
  const startMs = performance.now();
  const cpuBefore = readCpuSeconds(getProcessTree(server));
  let peak = idle;
  const sample = (): void => {
    const now = readMemory(server);
    if (sum(now) > sum(peak)) peak = now;
  };
  const sampling = setInterval(sample, SAMPLE_MS);
  await work().finally(() => clearInterval(sampling));
  sample();
  return {
    seconds: Math.round((performance.now() - startMs) / 1000),
    cpuSeconds: Number((readCpuSeconds(getProcessTree(server)) - cpuBefore).toFixed(2)),
    addedMb: Math.round(sum(peak) - sum(idle)),
    addedMbByProcess: Object.fromEntries(
      [...peak].map(([name, mb]) => [name, Math.round(mb - (idle.get(name) ?? 0))]),
    ),
  };
}

/** Returns the megabytes of the server and of each kind of child process. Shared pages count once (PSS). */
function readMemory(server: number): ReadonlyMap<string, number> {
  const memory = new Map<string, number>();
  for (const pid of getProcessTree(server)) {
    const name = pid === server ? 'server' : (CHILDREN.exec(readCommand(pid))?.[0] ?? 'other');
    memory.set(name, (memory.get(name) ?? 0) + readResidentBytes([pid]) / 1e6);
  }
  return memory;
}

function readCommand(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    // The process has exited.
    return '';
  }
}

function sum(memory: ReadonlyMap<string, number>): number {
  return [...memory.values()].reduce((total, mb) => total + mb, 0);
}
