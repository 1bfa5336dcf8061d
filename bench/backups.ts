/** `backup`: what a backup costs those who write meanwhile, and how fast it comes back. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Figures } from './fleet.ts';
import { round } from './fleet.ts';
import { medians } from './medians.ts';
import type { BenchOptions, Report } from './options.ts';
import type { ServerUnderLoad } from './server-process.ts';

const PARLEY = fileURLToPath(new URL('../tools/parley.ts', import.meta.url));
const MB = 1e6;
/** The longest text that a message may have. */
const FILL_BYTES = 8000;
const FILL_SECONDS = 3;

/** Has people write for some seconds, messages of so many bytes. */
type Write = (seconds: number, bytes: number) => Promise<Figures>;

interface Made {
  readonly bytes: number;
  readonly seconds: number;
}

export async function backups(
  server: ServerUnderLoad,
  options: BenchOptions,
  write: Write,
): Promise<Report> {
  const folder = mkdtempSync(join(tmpdir(), 'parley-bench-backup-'));
  try {
    await fill(options.megabytes * MB, write);
    const turns: Readonly<Record<'alone' | 'beside', Report>>[] = [];
    const made: Made[] = [];
    for (let turn = 0; turn < options.turns; turn++) {
      const alone = await write(options.seconds, options.bytes);
      let isOver = false;
      // Each into a place of its own, so that all of it is copied.
      const copying = (async () => {
        while (!isOver) made.push(await make(server, join(folder, String(made.length))));
      })();
      const beside = await write(options.seconds, options.bytes);
      isOver = true;
      await copying;
      turns.push({ alone: { ...alone }, beside: { ...beside } });
    }
    const { alone, beside } = medians(turns) as Record<'alone' | 'beside', Figures>;
    const last = made.at(-1);
    return {
      sendsShare: round(beside.sendsPerSecond / alone.sendsPerSecond),
      backupMbPerSecond: made.map(({ bytes, seconds }) => Math.round(bytes / MB / seconds)),
      megabytes: Math.round((last?.bytes ?? 0) / MB),
      restoreMbPerSecond: await restore(server, join(folder, String(made.length - 1)), last),
      alone,
      beside,
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** By what was sent: on the disk the log takes its room before anything is in it. */
async function fill(bytes: number, write: Write): Promise<void> {
  for (let sent = 0; sent < bytes; ) {
    const { sendsPerSecond, refusals } = await write(FILL_SECONDS, FILL_BYTES);
    if (sendsPerSecond === 0) throw new TypeError(`nothing is stored: ${JSON.stringify(refusals)}`);
    sent += sendsPerSecond * FILL_SECONDS * FILL_BYTES;
  }
}

async function make(server: ServerUnderLoad, place: string): Promise<Made> {
  const beganMs = performance.now();
  const { bytes } = await server.told<{ readonly bytes: number }>(['backup', 'to', place]);
  return { bytes, seconds: (performance.now() - beganMs) / 1000 };
}

/** The whole command, with the accounts and the new epoch. */
async function restore(
  server: ServerUnderLoad,
  place: string,
  made: Made | undefined,
): Promise<number> {
  const { dataDir } = await server.told<{ readonly dataDir: string }>(['status']);
  const env = { ...process.env, PARLEY_KEY_FILE: `${dataDir}.key` };
  const beganMs = performance.now();
  const asked = [PARLEY, 'restore', place, '--data-dir', `${place}-restored`];
  await promisify(execFile)(process.execPath, asked, { env });
  return Math.round(((made?.bytes ?? 0) / MB / (performance.now() - beganMs)) * 1000);
}
