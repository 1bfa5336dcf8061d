/**
 * `npm test`: set-up, then every test. Two suites run at a time, because each of them mostly waits:
 * for processes that start, for a browser, for a disk. One that measures how smooth a page is has the
 * machine to itself. What a suite says is kept until it ends, so
 * that no two are mixed. What a machine cannot run is left out by name, and the last lines say so and
 * why; they also repeat what failed, because often only they are kept.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { lackingChromium, lackingMachines, mayMount, runs } from './machine-has.mjs';
import { left, signalGroup } from './process-group.mjs';
import { ROOT, setup } from './setup.mjs';
import {
  BROWSER_LONG,
  BROWSER_S3,
  CLUSTER_LONG,
  LARGE,
  LOGS_IN_KAFKA,
  LONG,
  MACHINES,
  MLS_VECTORS,
  PROOFS,
  SPEED,
  UWS,
} from './test-files.mjs';

const COMPILERS = ['/usr/bin/gcc', '/usr/bin/cc', '/usr/bin/clang'];

/** More would take the processor from tests that promise times. */
const SUITES_AT_ONCE = Math.min(2, availableParallelism());
/** Twice what the longest takes on two cores; a test that hangs ends by its own limit. */
const SUITE_MINUTES_MAX = 45;
/** Output kept of each suite: more than the report of its failures. */
const KEPT_CHARS = 4 * 1024 * 1024;

/** In the order in which they begin: what fails soonest first, then what takes longest. */
const SUITES = [
  {
    name: 'unit',
    files: [
      '{proto,core,storage-engine,broker,gateways,services,server,bench,conformance,tools}/**/*.test.ts',
      'tests/{,checker/,fuzz/}*.test.ts',
    ],
    not: [UWS, ...PROOFS],
    timeoutMs: 10_000,
  },
  {
    name: 'uws',
    files: [UWS],
    timeoutMs: 10_000,
    lacks: () => (uwsTrouble === '' ? '' : `WebSockets over uWebSockets.js: ${uwsTrouble}`),
  },
  { name: 'simulation', files: ['tests/sim/**/*.test.ts'], not: PROOFS, timeoutMs: 10_000 },
  {
    name: 'system',
    files: ['tests/system/{,conformance/}*.sys.test.ts'],
    not: LONG,
    timeoutMs: 120_000,
  },
  {
    name: 'cluster',
    files: ['tests/cluster/*.sys.test.ts'],
    not: [...CLUSTER_LONG, MACHINES],
    timeoutMs: 240_000,
  },
  {
    name: 'browser',
    files: ['tests/browser/**/*.sys.test.ts'],
    not: [SPEED, ...LARGE, BROWSER_S3, ...BROWSER_LONG],
    timeoutMs: 120_000,
    lacks: () => lackingChromium('browser tests'),
  },
  {
    name: 'power',
    files: ['tests/system/power/*.sys.test.ts'],
    timeoutMs: 120_000,
    lacks: () =>
      COMPILERS.some((path) => existsSync(path))
        ? ''
        : 'power cuts: no C compiler on this machine (Debian: apt-get install gcc libc6-dev)',
  },
  {
    name: 'disk',
    files: ['tests/system/disk/*.sys.test.ts'],
    timeoutMs: 120_000,
    lacks: () => (mayMount() ? '' : 'full disk: only root may mount the small disk that it needs'),
  },
  { name: 'sdk', files: ['clients/sdk/src/**/*.test.ts'], not: [MLS_VECTORS], timeoutMs: 10_000 },
  { name: 'web', files: ['clients/web/src/**/*.test.ts'], timeoutMs: 10_000 },
  {
    name: 'speed',
    files: [SPEED],
    timeoutMs: 120_000,
    hasMachineAlone: true,
    lacks: () => lackingChromium('speed in a browser'),
  },
  {
    // Figures of a quiet machine: it runs only when it is asked for by name.
    name: 'speed-large',
    files: LARGE,
    timeoutMs: 120_000,
    hasMachineAlone: true,
    isByName: true,
    lacks: () => lackingChromium('speed of a large account in a browser'),
  },
  { name: 'proofs', files: PROOFS, timeoutMs: 30_000, isFurther: true },
  {
    name: 'mls-vectors',
    files: [MLS_VECTORS],
    timeoutMs: 120_000,
    isFurther: true,
    lacks: () =>
      process.env.MLS_VECTORS
        ? ''
        : 'the public vectors of MLS: MLS_VECTORS names no folder with them (mlswg/mls-implementations)',
  },
  { name: 'long', files: LONG, timeoutMs: 240_000, isFurther: true },
  { name: 'cluster-long', files: CLUSTER_LONG, timeoutMs: 240_000, isFurther: true },
  {
    name: 'machines',
    files: [MACHINES],
    timeoutMs: 900_000,
    isFurther: true,
    lacks: () =>
      COMPILERS.some((path) => existsSync(path)) && runs('unshare', '--net', 'ip', 'link')
        ? ''
        : 'partitions and power cuts of a cluster: they take root, ip and a C compiler (Debian: apt-get install iproute2 gcc libc6-dev)',
  },
  {
    name: 'browser-long',
    files: BROWSER_LONG,
    timeoutMs: 240_000,
    isFurther: true,
    lacks: () => lackingChromium('long browser tests'),
  },
  {
    name: 'install',
    files: ['tests/install/*.sys.test.ts'],
    timeoutMs: 600_000,
    isFurther: true,
    lacks: () => (process.platform === 'linux' ? '' : 'installations: they are tried on Linux'),
  },
  {
    name: 'upgrade',
    files: ['tests/upgrade/*.sys.test.ts'],
    timeoutMs: 600_000,
    isFurther: true,
    lacks: () => {
      // The released version has no RocksDB for other machines.
      if (process.platform !== 'linux' || process.arch !== 'x64')
        return 'upgrades: the versions of before run on Linux x64';
      return ['d9f5a09', '2742b741'].every((commit) =>
        runs('git', '-C', ROOT, 'cat-file', '-e', commit),
      )
        ? ''
        : 'upgrades: this clone lacks the history with the versions of before (git fetch --unshallow)';
    },
  },
  {
    // Alone like the next, because `npm pack` makes dist/package anew under whoever else packs.
    name: 'debian',
    files: ['tests/deploy/debian.sys.test.ts'],
    timeoutMs: 600_000,
    isFurther: true,
    hasMachineAlone: true,
    lacks: () =>
      runs('dpkg-deb', '--version')
        ? lackingMachines('the Debian package')
        : 'the Debian package: no dpkg on this machine',
  },
  {
    name: 'helm',
    files: ['tests/deploy/helm.sys.test.ts'],
    timeoutMs: 600_000,
    isFurther: true,
    hasMachineAlone: true,
    lacks: () =>
      runs('helm', 'version')
        ? lackingMachines('the Helm chart')
        : 'the Helm chart: helm is not on the PATH (conda-forge: kubernetes-helm)',
  },
  {
    name: 'proxies',
    files: ['tests/proxies/*.sys.test.ts'],
    timeoutMs: 60_000,
    isFurther: true,
    lacks: () =>
      ['nginx -v', 'caddy version', 'openssl version'].every((command) =>
        runs(...command.split(' ')),
      )
        ? ''
        : 'proxies: nginx, Caddy and OpenSSL are not all here (Debian: apt-get install nginx-light caddy openssl)',
  },
  {
    name: 'alerts',
    files: ['tests/alerts/*.sys.test.ts'],
    timeoutMs: 60_000,
    isFurther: true,
    lacks: () =>
      runs('promtool', '--version')
        ? ''
        : 'alert rules: promtool is not on the PATH (Debian: apt-get install prometheus)',
  },
  {
    name: 'redis',
    files: ['tests/redis/*.sys.test.ts'],
    timeoutMs: 240_000,
    isFurther: true,
    lacks: () =>
      runs('redis-server', '--version') &&
      runs('redis-cli', '--version') &&
      runs('openssl', 'version')
        ? ''
        : 'rate limits in Redis: Redis and OpenSSL are not both here (Debian: apt-get install redis-server openssl)',
  },
  {
    name: 'films',
    files: ['tests/films/*.sys.test.ts'],
    timeoutMs: 120_000,
    isFurther: true,
    lacks: () =>
      runs('ffmpeg', '-version')
        ? ''
        : 'smaller versions of films: ffmpeg is not on the PATH (Debian: apt-get install ffmpeg)',
  },
  {
    name: 's3-browser',
    files: [BROWSER_S3],
    timeoutMs: 120_000,
    isFurther: true,
    lacks: () =>
      runs('minio', '--version')
        ? lackingChromium('files in an S3 store, in a browser')
        : 'files in an S3 store, in a browser: MinIO is not on the PATH (conda-forge: minio-server)',
  },
  {
    name: 's3',
    files: ['tests/s3/*.sys.test.ts'],
    timeoutMs: 120_000,
    isFurther: true,
    lacks: () =>
      runs('minio', '--version')
        ? ''
        : 'files in an S3 store: MinIO is not on the PATH (conda-forge: minio-server)',
  },
  {
    name: 'k6',
    files: ['tests/k6/*.sys.test.ts'],
    timeoutMs: 120_000,
    isFurther: true,
    lacks: () => (runs('k6', 'version') ? '' : 'load from k6: it is not on the PATH'),
  },
  {
    name: 'languages',
    files: ['tests/languages/java.sys.test.ts'],
    timeoutMs: 120_000,
    isFurther: true,
    lacks: () =>
      runs('javac', '--version')
        ? ''
        : 'Java: no JDK on this machine (Debian: apt-get install default-jdk-headless)',
  },
  {
    name: 'jvm',
    files: ['tests/languages/jvm.sys.test.ts'],
    timeoutMs: 600_000,
    isFurther: true,
    lacks: () =>
      runs('javac', '--version') && runs('mvn', '--version')
        ? ''
        : 'clients in Java and Kotlin: no JDK with Maven on this machine (Debian: apt-get install maven)',
  },
  {
    name: 'kafka',
    files: ['tests/kafka/*.sys.test.ts', LOGS_IN_KAFKA],
    timeoutMs: 600_000,
    isFurther: true,
    lacks: () =>
      runs('java', '--version') && runs('mvn', '--version') && runs('openssl', 'version')
        ? ''
        : 'events and logs in Kafka: Java, Maven and OpenSSL are not all here (Debian: apt-get install maven openssl)',
  },
  {
    name: 'log-engines',
    files: ['tests/log-engines/*.sys.test.ts'],
    not: [LOGS_IN_KAFKA],
    timeoutMs: 400_000,
    isFurther: true,
    lacks: () =>
      process.platform === 'linux' ? '' : 'logs in PostgreSQL: they are tried on Linux',
  },
  {
    name: 'go',
    files: ['tests/languages/go.sys.test.ts'],
    timeoutMs: 600_000,
    isFurther: true,
    lacks: () =>
      runs('go', '-C', join(ROOT, 'clients/go'), 'list', '-m')
        ? ''
        : 'client in Go: no Go on this machine, or an older one than clients/go/go.mod names',
  },
  {
    name: 'python',
    files: ['tests/languages/python.sys.test.ts'],
    timeoutMs: 300_000,
    isFurther: true,
    lacks: () =>
      runs('python3', '-c', 'import ensurepip, venv')
        ? ''
        : 'client in Python: none with venv on this machine (Debian: apt-get install python3-venv)',
  },
];

/** `npm run test:all`: what takes longer, or other programs than npm brings. */
const FURTHER = 'further';

const asked = process.argv
  .slice(2)
  .flatMap((name) =>
    name === FURTHER
      ? SUITES.filter(({ isFurther }) => isFurther).map((suite) => suite.name)
      : [name],
  );
const unknown = asked.filter((one) => SUITES.every(({ name }) => name !== one));
if (unknown.length > 0) {
  const names = SUITES.map(({ name }) => name).join(', ');
  process.stderr.write(`no suite is named ${unknown.join(', ')}: there are ${names}\n`);
  process.exit(1);
}
setup();
const { failureOf, failuresInShort } = await import(
  new URL('./suite-end.ts', import.meta.url).href
);
const uwsTrouble = await import('uWebSockets.js').then(
  () => '',
  (error) => String(error.message).trim().split('\n').at(-1),
);
const wanted = SUITES.filter(({ name, isFurther, isByName }) =>
  asked.length === 0 ? !isFurther && !isByName : asked.includes(name),
);
const lacking = new Map(wanted.map((suite) => [suite, suite.lacks?.() ?? '']));
const leftOut = [...lacking.values()].filter(Boolean);
const able = wanted.filter((suite) => lacking.get(suite) === '');
const waiting = able.filter(({ hasMachineAlone }) => !hasMachineAlone);
const last = able.filter(({ hasMachineAlone }) => hasMachineAlone);
const isAlone = able.length === 1;
const running = new Set();
/** Suites that are being ended, until the last process of each has left. */
const leaving = new Map();
const took = [];
const reports = [];
const failed = [];
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, endAll);
await Promise.all(Array.from({ length: SUITES_AT_ONCE }, () => each(waiting)));
await each(last);

for (const report of reports) process.stdout.write(report);
for (const what of leftOut) process.stdout.write(`\nLEFT OUT: ${what}\n`);
process.stdout.write(`\n${took.join(', ')}\n`);
for (const line of reports.flatMap(failuresInShort)) process.stdout.write(`\n${line}`);
process.stdout.write(
  failed.length === 0 ? '\nAll suites passed.\n' : `\nFAILED: ${failed.join(', ')}\n`,
);
process.exit(failed.length === 0 ? 0 : 1);

async function each(suites) {
  for (let next = suites.shift(); next !== undefined; next = suites.shift()) await run(next);
}

async function run({ name, files, not = [], timeoutMs }) {
  const began = performance.now();
  process.stdout.write(isAlone ? `\n== ${name}\n` : `-- ${name} begins\n`);
  const mocha = join(ROOT, 'node_modules/mocha/bin/mocha.js');
  // Without colours: its summary is read.
  const options = ['--exit', '--no-color', '--reporter', 'dot', '--timeout', String(timeoutMs)];
  for (const file of not) options.push('--ignore', file);
  // In a process group of its own: whatever it leaves behind is found and ended there.
  const child = spawn(process.execPath, [mocha, ...options, ...files], {
    cwd: ROOT,
    env: { ...process.env, UV_THREADPOOL_SIZE: '16' },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  running.add(child);
  let said = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text) => {
      if (isAlone) process.stdout.write(text);
      said = (said + text).slice(-KEPT_CHARS);
    });
  const late = setTimeout(() => {
    said += `\n${name} did not end within ${SUITE_MINUTES_MAX} minutes\n`;
    end(child);
  }, SUITE_MINUTES_MAX * 60_000);
  child.once('exit', async () => {
    await leaving.get(child);
    signalGroup(child, 'SIGKILL');
  });
  const [code, signal] = await once(child, 'close');
  await leaving.get(child);
  clearTimeout(late);
  running.delete(child);
  const seconds = Math.round((performance.now() - began) / 1000);
  took.push(`${name} ${seconds} s`);
  if (!isAlone) process.stdout.write(`\n== ${name}, ${seconds} s\n${said}`);
  const report = failureOf({ name, code, signal, said });
  if (report === undefined) return;
  failed.push(name);
  reports.push(report);
}

function endAll() {
  for (const { name } of [...waiting.splice(0), ...last.splice(0)]) failed.push(name);
  for (const child of running) end(child);
}

function end(child) {
  if (!leaving.has(child)) leaving.set(child, left(child));
}
