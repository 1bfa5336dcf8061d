/**
 * Runs the server or the CLI of a clone from bundles that match its sources. Each build has its own folder, which is
 * named after the hash of the sources and never changes, so a rebuild cannot affect a running server.
 */
import { spawnSync } from 'node:child_process';
import {
  accessSync,
  constants,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { isatty } from 'node:tty';
import { pathToFileURL } from 'node:url';
import { buildClientsAndWait, buildClientsInBackground } from '../background-build.mjs';
import { COMPILE_CACHE, fail, isRunning, ROOT, setUpCompileCache, withLock } from '../setup.mjs';
import { hashSources } from './sources.mjs';

const BUILDS = join(ROOT, '.parley/bundles');
/** The newest builds also stay for processes that cannot register, or whose IDs belong to another container. */
const KEPT_BUILDS = 4;
/** With less free memory, the builds run one at a time, and before the server starts. */
const PARALLEL_BUILD_BYTES = 2 * 2 ** 30;
const ATTEMPTS_MAX = 5;
const CACHE_AGE_MS_MAX = 7 * 86_400_000;

/** Also builds the clients, and always shows its progress. */
export async function runServerProgram(entry) {
  const isParallel = process.availableMemory() >= PARALLEL_BUILD_BYTES;
  if (isParallel) buildClientsInBackground();
  const folder = ensureBundles(true);
  if (!isParallel) await buildClientsAndWait();
  return loadProgram(entry, folder);
}

/** Only a terminal shows progress, because scripts parse the output. */
export function runProgram(entry) {
  return loadProgram(entry, ensureBundles(isatty(2)));
}

async function loadProgram(entry, folder) {
  setUpCompileCache();
  if (folder !== undefined) registerProcess(folder);
  const file = folder ? join(folder, `${basename(entry)}.js`) : join(ROOT, `${entry}.ts`);
  await import(pathToFileURL(file).href);
}

/** Returns the folder of the current build, or undefined if the sources must run instead. */
function ensureBundles(showsProgress) {
  // Coverage is merged with that of in-process tests, so both must run the same files.
  if (process.env.RUN_FROM_SOURCE === '1' || process.env.NODE_V8_COVERAGE) return undefined;
  for (let attempts = 0; ; attempts++) {
    const hash = hashSources(ROOT);
    const folder = join(BUILDS, hash);
    if (existsSync(folder)) return folder;
    if (attempts === ATTEMPTS_MAX)
      fail('The source files changed during every build. Start again when they stop changing.');
    if (!canBuild()) return undefined;
    if (showsProgress) process.stderr.write('Bundling the server ...\n');
    if (!withLock(`${BUILDS}.lock`, () => existsSync(folder) || build(hash))) return undefined;
  }
}

function canBuild() {
  try {
    mkdirSync(BUILDS, { recursive: true });
    accessSync(BUILDS, constants.W_OK);
    return true;
  } catch (error) {
    process.stderr.write(
      `${BUILDS} is not writable (${error.code}), so Parley runs from its sources, which takes more time and memory. Run npm run build as the owner of the clone.\n`,
    );
    return false;
  }
}

/** Returns false if the bundler was killed. A machine that is too small for it can still run the sources. */
function build(hash) {
  const draft = join(BUILDS, `draft-${process.pid}`);
  rmSync(draft, { recursive: true, force: true });
  mkdirSync(join(draft, 'processes'), { recursive: true });
  // A separate process keeps the bundler out of the server's memory, and the server's preloads out of the bundler.
  const { status, signal, error } = spawnSync(
    process.execPath,
    [join(ROOT, 'tools/bundle/main.ts'), draft],
    { env: { NODE_COMPILE_CACHE: COMPILE_CACHE }, stdio: ['ignore', 2, 2] },
  );
  const isCurrent = hashSources(ROOT) === hash;
  if (status === 0 && isCurrent && !existsSync(join(BUILDS, hash)))
    renameSync(draft, join(BUILDS, hash));
  rmSync(draft, { recursive: true, force: true });
  if (signal === 'SIGKILL') {
    process.stderr.write(
      'The bundler was killed, probably for lack of memory, so Parley runs from its sources. Set RUN_FROM_SOURCE=1 to skip the attempt, or install a package.\n',
    );
    return false;
  }
  if (status !== 0 && isCurrent)
    fail(
      `The server could not be bundled (${error?.code ?? signal ?? 'see the lines above'}). Fix the cause, or set RUN_FROM_SOURCE=1 to run without bundles.`,
    );
  try {
    removeUnusedBuilds();
  } catch (thrown) {
    process.stderr.write(`Could not remove an old build: ${thrown.message}. Delete it manually.\n`);
  }
  return true;
}

/** Protects a build from removal while this process may still load files from it. */
function registerProcess(folder) {
  const file = join(folder, 'processes', String(process.pid));
  try {
    writeFileSync(file, '');
    process.once('exit', () => rmSync(file, { force: true }));
  } catch {
    // The clone is read-only, or its disk is full.
  }
}

function removeUnusedBuilds() {
  const getTime = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const folders = readdirSync(BUILDS).map((name) => join(BUILDS, name));
  for (const folder of folders.sort((a, b) => getTime(b) - getTime(a)).slice(KEPT_BUILDS)) {
    const users = globSync('processes/*', { cwd: folder });
    if (users.some((file) => isRunning(Number(basename(file))))) continue;
    // An interrupted removal must not leave half a build under a valid name.
    renameSync(folder, `${folder}-old`);
    rmSync(`${folder}-old`, { recursive: true });
  }
  // Node caches by path and never evicts, so each build adds entries.
  for (const name of globSync('*/*', { cwd: COMPILE_CACHE }))
    if (Date.now() - getTime(join(COMPILE_CACHE, name)) > CACHE_AGE_MS_MAX)
      rmSync(join(COMPILE_CACHE, name), { force: true });
}

if (process.argv[1] === import.meta.filename) ensureBundles(true);
