/**
 * Sets up everything on a machine that only has Node and npm: installs the packages, and builds the SDK and the web
 * client. Each step is skipped if its inputs have not changed, so subsequent starts take milliseconds. Tools and
 * tests run directly from their TypeScript sources, and bundle/launch.mjs bundles the server.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import module from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { NPM, npmEnvironment, warnIfRegistryUnreachable } from './npm.mjs';

export const ROOT = fileURLToPath(new URL('..', import.meta.url));
export const COMPILE_CACHE = join(ROOT, '.parley', 'compiled');
/** Exists from the start of a background build until a build succeeds. */
export const WEB_STATUS = join(ROOT, 'clients/web/dist.status');
const SKIPPED = new Set(['node_modules', 'dist', 'dist.status', 'dist-test', 'data']);
const MANIFESTS = [
  'package.json',
  'package-lock.json',
  'clients/sdk/package.json',
  'clients/server-node/package.json',
  'clients/react/package.json',
  'clients/web/package.json',
];
/** A package that is installed only with the development tools. */
const DEV_MARKER = 'node_modules/mocha';
const LOCK_POLL_MS = 100;
/** An older lock is abandoned, even if another process has reused its holder's ID. */
const LOCK_AGE_MS_MAX = 300_000;

/**
 * Installs and builds what the server needs. `dev` also installs the tools for tests, checks and generators. `build:
 * false` skips the SDK and the web client, for tools that need to work even when those fail to compile.
 * `serverLibrary` builds `@parley/server`, which the server itself does not need. `server` bundles the server now
 * instead of at its next start.
 */
export function setup({
  dev = false,
  build = true,
  serverLibrary = dev && build,
  server = false,
  quiet = false,
} = {}) {
  const log = (text) => quiet || process.stderr.write(`${text}\n`);
  module.createRequire(import.meta.url)('./check-node.cjs');
  try {
    mkdirSync(join(ROOT, '.parley'), { recursive: true });
  } catch (error) {
    fail(
      `${ROOT} is not writable (${error.code}): the first start installs packages and compiles there.`,
    );
  }
  installPackages(dev, log);
  if (server) node('tools/bundle/launch.mjs', []);
  if (build && !areClientsBuilt()) {
    const onWait = () => log('Waiting for another process to build the web client ...');
    withLock(join(ROOT, '.parley/clients.lock'), () => buildClients(log), onWait);
  }
  if (serverLibrary) buildServerLibrary(log);
  setUpCompileCache();
}

function installPackages(dev, log) {
  // Development tools are kept once installed, regardless of which command installed them.
  const includeDev = dev || existsSync(join(ROOT, DEV_MARKER));
  step('packages', hashFiles(MANIFESTS), includeDev ? DEV_MARKER : 'node_modules', () => {
    log(includeDev ? 'Installing packages and development tools ...' : 'Installing packages ...');
    // Do not use `npm ci`, which rejects a lock file that omits other platforms' binaries. The lock file's versions and
    // checksums still apply, and the file is not modified. Install scripts are skipped, because none of the packages
    // need them and some machines do not run them.
    const options = ['--no-save', '--ignore-scripts', '--prefer-offline', '--include=optional'];
    npm(['install', ...options, includeDev ? '--include=dev' : '--omit=dev']);
  });
}

/** The build tools are `dependencies` of clients/web, a private workspace that is never published. */
function buildClients(log) {
  const { sdk, react, web } = getClientSteps();
  step(...sdk, () => {
    log('Compiling the SDK ...');
    // Clean the output directory first, so that stale files from an earlier source layout do not end up in the package.
    rmSync(join(ROOT, 'clients/sdk/dist'), { recursive: true, force: true });
    // npm run check reports type errors.
    node('node_modules/typescript/bin/tsc', ['-b', 'clients/sdk', '--noCheck']);
  });
  step(...react, () => runVite('clients/react', 'Building the React components ...', log));
  step(...web, () => {
    node('tools/catalogs/main.ts', ['--check']);
    runVite('clients/web', 'Building the web client ...', log);
  });
  rmSync(WEB_STATUS, { force: true });
}

/** Returns the name, the hash of the inputs and the product of each step. */
function getClientSteps() {
  const sdkSources = ['clients/sdk', 'core/portable'];
  const sources = [...sdkSources, 'clients/i18n', 'clients/react'];
  // The web step also checks the catalogs of the server and the mobile app.
  const webInputs = [...sources, 'clients/web', 'platform/i18n', 'clients/mobile/src/i18n'];
  return {
    sdk: ['sdk', hashTree(sdkSources), 'clients/sdk/dist'],
    react: ['react', hashTree(sources), 'clients/react/dist/esm/index.js'],
    web: ['web', hashTree(webInputs), 'clients/web/dist/index.html'],
  };
}

export function areClientsBuilt() {
  return !existsSync(WEB_STATUS) && Object.values(getClientSteps()).every((one) => isDone(...one));
}

function runVite(folder, message, log) {
  if (!existsSync(join(ROOT, folder, 'vite.config.ts'))) return;
  log(message);
  node('../../node_modules/vite/bin/vite.js', ['build', '--logLevel', 'error'], join(ROOT, folder));
}

function buildServerLibrary(log) {
  const folder = 'clients/server-node';
  step(
    'server-library',
    hashTree([folder, 'proto/gen', 'core/model-stream', 'core/portable']),
    `${folder}/dist`,
    () => {
      log('Compiling the server library ...');
      rmSync(join(ROOT, folder, 'dist'), { recursive: true, force: true });
      node('node_modules/typescript/bin/tsc', ['-b', folder]);
    },
  );
}

/** Enables the compile cache, so that types are stripped from each source file only once, including in later threads and processes. */
export function setUpCompileCache() {
  process.env.NODE_COMPILE_CACHE ??= COMPILE_CACHE;
  module.enableCompileCache(process.env.NODE_COMPILE_CACHE);
}

/** Runs `work`, unless the stamp from the last successful run matches `hash` and the output still exists. */
function step(name, hash, product, work) {
  const stamp = join(ROOT, '.parley', `${name}.stamp`);
  if (isDone(name, hash, product)) return;
  // Remove the stamp first, so that an interrupted step runs again even if its output already exists.
  rmSync(stamp, { force: true });
  work();
  writeFileSync(stamp, hash);
}

function isDone(name, hash, product) {
  const stamp = join(ROOT, '.parley', `${name}.stamp`);
  return (
    existsSync(stamp) && existsSync(join(ROOT, product)) && readFileSync(stamp, 'utf8') === hash
  );
}

/** Runs `work` while no other process holds the lock, which is a symbolic link to the ID of its holder. */
export function withLock(path, work, onWait) {
  for (let polls = 0; !tryLock(path); polls++) {
    if (polls === 1) onWait?.();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LOCK_POLL_MS);
  }
  const unlock = () => releaseLock(path, (holder) => holder === process.pid);
  process.once('exit', unlock);
  try {
    return work();
  } finally {
    process.off('exit', unlock);
    unlock();
  }
}

function tryLock(path) {
  try {
    symlinkSync(String(process.pid), path);
    return true;
  } catch (error) {
    if (error.code !== 'EEXIST')
      fail(`Cannot create ${path} (${error.code}). Check its folder's permissions and free space.`);
  }
  const isOld = () => Date.now() - lstatSync(path).mtimeMs > LOCK_AGE_MS_MAX;
  releaseLock(path, (holder) => holder === process.pid || !isRunning(holder) || isOld());
  return false;
}

function releaseLock(path, isReleasable) {
  try {
    if (isReleasable(Number(readlinkSync(path)))) unlinkSync(path);
  } catch (error) {
    if (error.code !== 'ENOENT') throw error;
  }
}

export function isRunning(pid) {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return error.code === 'EPERM';
  }
}

function hashFiles(paths) {
  const hash = createHash('sha256').update(process.version);
  for (const path of paths) hash.update(path).update(readFileSync(join(ROOT, path)));
  return hash.digest('hex');
}

/** Hashes the name, size and modification time of every source file. This is cheap and is enough to detect changes. */
function hashTree(roots) {
  const hash = createHash('sha256').update(process.version);
  for (const name of readdirSync(ROOT))
    if (name.startsWith('tsconfig')) hash.update(readFileSync(join(ROOT, name)));
  const walk = (folder) => {
    for (const entry of readdirSync(folder, { withFileTypes: true })) {
      if (SKIPPED.has(entry.name)) continue;
      const path = join(folder, entry.name);
      if (entry.isDirectory()) walk(path);
      else {
        const { size, mtimeMs } = statSync(path);
        hash.update(`${path}\0${size}\0${mtimeMs}\n`);
      }
    }
  };
  for (const root of roots) if (existsSync(join(ROOT, root))) walk(join(ROOT, root));
  return hash.digest('hex');
}

function npm(args) {
  const env = { ...npmEnvironment(), npm_config_loglevel: 'error' };
  warnIfRegistryUnreachable(env, ROOT);
  run(NPM, args, ROOT, env);
}

export function node(script, args, cwd = ROOT) {
  run(process.execPath, [script, ...args], cwd, process.env);
}

function run(command, args, cwd, env) {
  try {
    // Send the output to stderr, because stdout is reserved for the program that runs after setup.
    execFileSync(command, args, { cwd, env, stdio: ['ignore', 2, 2] });
  } catch (error) {
    fail(
      `Setup failed at: ${command} ${args.join(' ')}\n${error.code === 'ENOENT' ? `${command} was not found.` : 'See the lines above.'}`,
    );
  }
}

export function fail(text) {
  process.stderr.write(`${text}\n`);
  process.exit(1);
}

if (process.argv[1] === fileURLToPath(import.meta.url))
  setup({
    dev: process.argv.includes('--dev'),
    build: !process.argv.includes('--no-build'),
    server: !['--no-build', '--no-server', '--dev'].some((flag) => process.argv.includes(flag)),
    serverLibrary: process.argv.includes('--server-library') || undefined,
  });
