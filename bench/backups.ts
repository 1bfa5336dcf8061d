/** The `backup` scenario: measures the impact of a backup on concurrent writers, and the restore speed. */
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { round, type Measurements, type Timing } from './fleet.ts';
import { measureDiskBytes, getProcessTree } from './machine.ts';
import { computeMedians } from './medians.ts';
import type { BenchOptions, Report } from './options.ts';
import type { ServerUnderLoad } from './server-process.ts';

const PARLEY = fileURLToPath(new URL('../tools/parley.ts', import.meta.url));
const MB = 1e6;
/** The maximum length of a message's text. */
const FILL_BYTES = 8000;
const FILL_SECONDS_MIN = 3;
const FILL_SECONDS_MAX = 20;
/** A rough estimate, used to keep the last fill round from running much longer than necessary. */
const FILL_BYTES_PER_SECOND: number = 100 * MB;
const WARM_SECONDS = 1;

/** Runs a write load with messages of the given size. */
type WriteLoad = (timing: Timing, bytes: number) => Promise<Measurements>;

interface Round {
  readonly alone: Measurements;
  readonly beside: Measurements;
}

/**
 * Runs one full backup. The backup process is paused (SIGSTOP) during the baseline rounds, so that rounds with and
 * without the backup run against the same store. The rest of the backup then runs without load.
 */
export async function measureBackup(
  server: ServerUnderLoad,
  options: BenchOptions,
  write: WriteLoad,
): Promise<Report> {
  const folder = mkdtempSync(join(tmpdir(), 'parley-bench-backup-'));
  const place = join(folder, 'backups');
  try {
    await fill(options.megabytes * MB, write);
    const backup = await Backup.start(server, place);
    const turns = await measureRounds(backup, options, write);
    const besideMbPerSecond = backup.sampleMbPerSecond();
    backup.setRunning(true);
    const { bytes } = await backup.made;
    backup.setRunning(false);
    const sum = (side: keyof Round): number =>
      turns.reduce((all, turn) => all + turn[side].sendsPerSecond, 0);
    return {
      sendsShare: round(sum('beside') / sum('alone')),
      sendsShares: turns.map((one) => round(one.beside.sendsPerSecond / one.alone.sendsPerSecond)),
      megabytes: Math.round(bytes / MB),
      besideMbPerSecond,
      unloadedMbPerSecond: backup.sampleMbPerSecond(),
      restoreMbPerSecond: await measureRestore(server, place, bytes),
      ...(computeMedians(turns) as Report),
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Measures progress in bytes sent, because the log preallocates its disk space. */
async function fill(bytes: number, write: WriteLoad): Promise<void> {
  for (let sent = 0; sent < bytes; ) {
    const guessed = Math.ceil((bytes - sent) / FILL_BYTES_PER_SECOND);
    const seconds = Math.min(FILL_SECONDS_MAX, Math.max(FILL_SECONDS_MIN, guessed));
    const { sendsPerSecond, refusals: rejections } = await write(
      { warmSeconds: 0, seconds },
      FILL_BYTES,
    );
    if (sendsPerSecond === 0)
      throw new TypeError(`no messages were stored: ${JSON.stringify(rejections)}`);
    sent += sendsPerSecond * seconds * FILL_BYTES;
  }
}

/** Returns the measurement rounds that completed while the backup was still running. */
async function measureRounds(
  backup: Backup,
  { turns: count, seconds, bytes }: BenchOptions,
  write: WriteLoad,
): Promise<readonly Round[]> {
  const timing = { warmSeconds: WARM_SECONDS, seconds };
  const turns: Round[] = [];
  while (turns.length < count) {
    // Alternate which measurement runs first, so that store growth affects both equally.
    const before = turns.length % 2 === 0 ? await write(timing, bytes) : undefined;
    const beside = await write({ ...timing, onRunning: (isOn) => backup.setRunning(isOn) }, bytes);
    if (backup.isOver) break;
    turns.push({ alone: before ?? (await write(timing, bytes)), beside });
  }
  if (turns.length > 0) return turns;
  await backup.made;
  throw new TypeError('the backup finished in the first round: increase --megabytes');
}

/** A backup in progress whose process can be paused and resumed. */
class Backup {
  readonly made: Promise<{ readonly bytes: number }>;
  readonly #directory: string;
  isOver = false;
  #pid: number | undefined;
  #sinceMs: number | undefined;
  #ranMs = 0;
  #countedBytes = 0;

  private constructor(server: ServerUnderLoad, place: string) {
    const over = (): void => void (this.isOver = true);
    this.#directory = place;
    this.made = server.runJsonCommand(['backup', 'to', place]);
    this.made.then(over, over);
  }

  /** Resolves once the backup has written its first part and has been paused. */
  static async start(server: ServerUnderLoad, place: string): Promise<Backup> {
    const backup = new Backup(server, place);
    while (!backup.isOver && !existsSync(join(place, 'parts'))) await sleep(20);
    backup.#pid = getProcessTree(server.pid ?? process.pid).find(isBackupProcess);
    backup.setRunning(false);
    backup.#countedBytes = measureDiskBytes(place);
    return backup;
  }

  setRunning(isOn: boolean): void {
    if (this.#sinceMs !== undefined) this.#ranMs += performance.now() - this.#sinceMs;
    this.#sinceMs = isOn ? performance.now() : undefined;
    if (this.#pid !== undefined && isBackupProcess(this.#pid))
      process.kill(this.#pid, isOn ? 'SIGCONT' : 'SIGSTOP');
    else this.isOver = true;
  }

  /** The throughput since the last call, excluding time spent paused. */
  sampleMbPerSecond(): number {
    const bytes = measureDiskBytes(this.#directory);
    const rate = ((bytes - this.#countedBytes) / MB / Math.max(1, this.#ranMs)) * 1000;
    [this.#countedBytes, this.#ranMs] = [bytes, 0];
    return Math.round(rate);
  }
}

function isBackupProcess(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('backup-process');
  } catch {
    // The process has exited.
    return false;
  }
}

/** Times the whole restore command, including restoring the accounts and starting a new epoch. */
async function measureRestore(
  server: ServerUnderLoad,
  place: string,
  bytes: number,
): Promise<number> {
  const { dataDir } = await server.runJsonCommand<{ readonly dataDir: string }>(['status']);
  const env = { ...process.env, PARLEY_KEY_FILE: `${dataDir}.key` };
  const beganMs = performance.now();
  const args = [PARLEY, 'restore', place, '--data-dir', `${place}-restored`];
  await promisify(execFile)(process.execPath, args, { env });
  return Math.round((bytes / MB / (performance.now() - beganMs)) * 1000);
}
