/**
 * `--profile`: records a CPU profile of every server thread. Each thread preloads this file, and records while a marker
 * file exists in the output folder. Unlike `--cpu-prof`, this leaves out the start and the warm-up.
 */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  watch,
  writeFileSync,
} from 'node:fs';
import { Session } from 'node:inspector';
import { join, parse, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isMainThread, threadId } from 'node:worker_threads';

const MARKER = 'recording';
const PARTIAL = '.partial';
const WRITE_DEADLINE_MS = 10_000;

/** Creates the folder and returns the flag for the server's Node. */
export function prepareProfiles(folder: string): string {
  mkdirSync(folder, { recursive: true });
  setRecording(folder, false);
  return `--import=${import.meta.url}?folder=${encodeURIComponent(resolve(folder))}`;
}

export function setRecording(folder: string, isRecording: boolean): void {
  if (isRecording) writeFileSync(join(folder, MARKER), '');
  else rmSync(join(folder, MARKER), { force: true });
}

/** A thread that was terminated, or that never returns to its event loop, writes no profile. */
export async function finishProfiles(folder: string): Promise<void> {
  setRecording(folder, false);
  const deadline = performance.now() + WRITE_DEADLINE_MS;
  while (performance.now() < deadline && readdirSync(folder).some((name) => name.endsWith(PARTIAL)))
    await sleep(100);
}

function startProfile(folder: string): () => void {
  const thread = isMainThread ? 'main' : parse(process.argv[1] ?? 'worker').name;
  const file = join(folder, `${thread}.${process.pid}.${threadId}.cpuprofile`);
  writeFileSync(file + PARTIAL, '');
  const session = new Session();
  session.connect();
  session.post('Profiler.enable');
  session.post('Profiler.start');
  return () =>
    session.post('Profiler.stop', (error, result) => {
      if (error !== null) throw error;
      writeFileSync(file + PARTIAL, JSON.stringify(result.profile));
      renameSync(file + PARTIAL, file);
    });
}

function followMarker(folder: string): void {
  let stop: (() => void) | undefined;
  const update = (): void => {
    if (existsSync(join(folder, MARKER))) stop ??= startProfile(folder);
    else {
      stop?.();
      stop = undefined;
    }
  };
  watch(folder, { persistent: false }, update);
  process.once('exit', () => stop?.());
  update();
}

const outputFolder = new URL(import.meta.url).searchParams.get('folder');
if (outputFolder !== null) followMarker(outputFolder);
