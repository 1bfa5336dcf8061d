/** The requirements that `// @requires` may name, how to detect each, and how to install it. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { RELEASES } from '../releases.ts';
import type { TestFile } from './test-files.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const CHROMIUM = ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'];
const GATE_SCOPE = ['cc', 'chromium', 'curl', 'namespaces', 'openssl', 'python'];

export const HERMES_OPENSSL: string = join(ROOT, '.parley/openssl');

export interface Requirement {
  readonly isMet: () => boolean;
  /** How to fix an unmet requirement. */
  readonly fix: string;
  /** Why CI is allowed to run without this requirement. If this is not set, a missing requirement fails the CI build. */
  readonly optionalInCi?: string;
}

export const REQUIREMENTS: Readonly<Record<string, Requirement>> = {
  actionlint: createProgramRequirement(
    'actionlint -version',
    'install actionlint from conda-forge',
  ),
  alertmanager: createProgramRequirement(
    'prometheus-alertmanager --version',
    'apt-get install prometheus-alertmanager',
  ),
  'assistant-model': {
    isMet: () => existsSync(process.env['ASSISTANT_GGUF'] ?? ''),
    fix: 'set ASSISTANT_GGUF as services/team/assistant/README.md describes',
  },
  bindfs: {
    isMet: () => succeeds('bindfs --version') && existsSync('/dev/fuse'),
    fix: 'apt-get install bindfs, on a machine that has /dev/fuse',
  },
  buildah: createProgramRequirement('buildah --version', 'apt-get install buildah'),
  caddy: createProgramRequirement('caddy version', 'apt-get install caddy'),
  cc: createVersionRequirement('GCC', '16', 'gcc -dumpfullversion'),
  chromium: { isMet: () => CHROMIUM.some(existsSync), fix: 'apt-get install chromium' },
  coturn: createProgramRequirement('turnserver --version', 'apt-get install coturn'),
  curl: createProgramRequirement('curl --version', 'apt-get install curl'),
  'docker-compose': createProgramRequirement(
    'docker-compose version',
    'install docker-compose from conda-forge',
  ),
  dpkg: createProgramRequirement('dpkg-deb --version', 'use Debian or Ubuntu'),
  envsubst: createProgramRequirement('envsubst --version', 'apt-get install gettext-base'),
  etcd: createProgramRequirement('etcd --version', 'apt-get install etcd-server'),
  ffmpeg: createProgramRequirement('ffmpeg -version', 'apt-get install ffmpeg'),
  firefox: createProgramRequirement('firefox --version', 'apt-get install firefox-esr'),
  'git-history': {
    isMet: () => RELEASES.every(({ commit }) => succeeds(`git cat-file -e ${commit}`)),
    fix: 'git fetch --unshallow',
  },
  go: createProgramRequirement(
    'go -C clients/go list -m',
    'install the Go version in clients/go/go.mod',
  ),
  grpcurl: createProgramRequirement('grpcurl -version', 'install grpcurl from conda-forge'),
  haproxy: createProgramRequirement('haproxy -v', 'apt-get install haproxy'),
  helm: createProgramRequirement('helm version', 'install kubernetes-helm from conda-forge'),
  hermes: {
    isMet: () =>
      process.arch === 'x64' &&
      ['/usr/bin/clang++-19', '/usr/lib/llvm-19/lib/libunwind.a', HERMES_OPENSSL].every(existsSync),
    fix: 'use x86-64 Debian or Ubuntu, and run: source .ci/install-tools',
  },
  iptables: createProgramRequirement('iptables --version', 'apt-get install iptables'),
  'java-17': {
    isMet: () => findJava17() !== undefined,
    fix: 'apt-get install openjdk-17-jre-headless, or set JAVA_HOME to Java 17',
  },
  jdk: createVersionRequirement('JDK', '25', 'javac --version'),
  k6: createProgramRequirement('k6 version', 'install k6 from conda-forge'),
  linux: { isMet: () => process.platform === 'linux', fix: 'use Linux' },
  lsof: createProgramRequirement('lsof -v', 'apt-get install lsof'),
  ps: createProgramRequirement('ps -A', 'apt-get install procps'),
  llama: createProgramRequirement('llama-server --version', 'install llama.cpp from conda-forge'),
  maven: createVersionRequirement('Maven', '3.10', 'mvn --batch-mode --version'),
  minio: createProgramRequirement('minio --version', 'install minio-server from conda-forge'),
  'mls-vectors': {
    isMet: () => existsSync(process.env['MLS_VECTORS'] ?? ''),
    fix: 'set MLS_VECTORS to a folder with the test vectors of mlswg/mls-implementations',
    optionalInCi: 'the vectors are third-party data that this repository does not contain',
  },
  mmdebstrap: createProgramRequirement(
    'mmdebstrap --version',
    'apt-get install mmdebstrap debian-archive-keyring',
  ),
  mount: { isMet: canMount, fix: 'run as root, with permission to mount a tmpfs' },
  namespaces: createProgramRequirement(
    'unshare --mount --net --pid --fork ip link set lo up',
    'run as root, after apt-get install iproute2',
  ),
  nats: createProgramRequirement('nats-server --version', 'apt-get install nats-server'),
  nginx: createProgramRequirement('nginx -v', 'apt-get install nginx-light'),
  nspawn: createProgramRequirement('systemd-nspawn --version', 'apt-get install systemd-container'),
  ntfy: createProgramRequirement('ntfy serve --help', 'install ntfy from conda-forge'),
  openssl: createProgramRequirement('openssl version', 'apt-get install openssl'),
  pgbouncer: createProgramRequirement('pgbouncer --version', 'apt-get install pgbouncer'),
  postfix: createProgramRequirement('postconf -d mail_version', 'apt-get install postfix'),
  prometheus: createProgramRequirement('prometheus --version', 'apt-get install prometheus'),
  promtool: createProgramRequirement('promtool --version', 'apt-get install prometheus'),
  python: createVersionRequirement('Python', '3.15', 'python3 --version'),
  redis: createProgramRequirement('redis-server --version', 'apt-get install redis-server'),
  root: { isMet: () => process.getuid?.() === 0, fix: 'run as root' },
  seaweedfs: createProgramRequirement('weed version', 'install seaweedfs from conda-forge'),
  shellcheck: createProgramRequirement(
    'shellcheck --version',
    'install shellcheck from conda-forge',
  ),
  tinyproxy: createProgramRequirement('tinyproxy -v', 'apt-get install tinyproxy-bin'),
  traefik: createProgramRequirement('traefik version', 'install traefik from conda-forge'),
  uws: {
    isMet: () =>
      process.env['UWS_GLIBC'] === undefined
        ? hasGlibcForUws()
        : existsSync(process.env['UWS_GLIBC']),
    fix: 'use glibc 2.38 or newer, or run: source .ci/install-tools',
  },
  webkit: {
    isMet: () => existsSync('/usr/bin/WebKitWebDriver'),
    fix: 'apt-get install webkit2gtk-driver',
  },
  xvfb: createProgramRequirement('Xvfb -help', 'apt-get install xvfb'),
};

/** Returns the unmet requirements of each file. Each requirement is checked once. */
export function findMissing(
  files: readonly TestFile[],
  requirements: Readonly<Record<string, Requirement>>,
): Map<TestFile, (Requirement & { readonly name: string })[]> {
  const met = new Map<string, boolean>();
  return new Map(
    files.map((file) => [
      file,
      file.requires.flatMap((name) => {
        const requirement = requirements[name];
        if (requirement === undefined)
          throw new Error(
            `${file.path} requires "${name}", which tools/test/requirements.ts does not define.`,
          );
        if (!met.has(name)) met.set(name, requirement.isMet());
        return met.get(name) === true ? [] : [{ name, ...requirement }];
      }),
    ]),
  );
}

/** Returns the unmet requirements that would fail these files in CI. */
export function listMissingNames(
  files: readonly TestFile[],
  requirements: Readonly<Record<string, Requirement>>,
): string[] {
  const missing = [...findMissing(files, requirements).values()].flat();
  return [...new Set(missing.filter(({ optionalInCi }) => !optionalInCi).map(({ name }) => name))];
}

/** Returns the smallest scope of `.ci/install-tools` that provides these requirements. */
export function chooseInstallScope(names: readonly string[]): 'gate' | 'all' | 'soak' {
  if (names.includes('llama') || names.includes('assistant-model')) return 'soak';
  return names.every((name) => GATE_SCOPE.includes(name)) ? 'gate' : 'all';
}

/** Cassandra 5 and Elasticsearch 8.15 do not start on Java 25. */
export function findJava17(): string | undefined {
  return ['java', ...listJavaHomes().map((home) => join(home, 'bin/java'))].find((java) =>
    /version "17\b/.test(spawnSync(java, ['-version'], { encoding: 'utf8' }).stderr),
  );
}

function listJavaHomes(): string[] {
  const folder = '/usr/lib/jvm';
  const installed = existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : [];
  return [process.env['JAVA_HOME'] ?? [], installed].flat();
}

function createProgramRequirement(command: string, fix: string): Requirement {
  return { isMet: () => succeeds(command), fix };
}

/** Requires `minimum` or later. The first number that `command` prints is the installed version. */
function createVersionRequirement(program: string, minimum: string, command: string): Requirement {
  const [name = '', ...args] = command.split(' ');
  return {
    isMet() {
      const version = /\d[\d.]*/.exec(
        spawnSync(name, args, { encoding: 'utf8' }).stdout ?? '',
      )?.[0];
      return version !== undefined && version.localeCompare(minimum, 'en', { numeric: true }) >= 0;
    },
    fix: `install ${program} ${minimum} or later, and put it first on the PATH`,
  };
}

function succeeds(command: string): boolean {
  const [name = '', ...args] = command.split(' ');
  return spawnSync(name, args, { cwd: ROOT, stdio: 'ignore' }).status === 0;
}

function hasGlibcForUws(): boolean {
  if (process.platform !== 'linux') return true;
  const { stdout } = spawnSync('getconf', ['GNU_LIBC_VERSION'], { encoding: 'utf8' });
  return Number(/^glibc 2\.(\d+)/.exec(stdout)?.[1]) >= 38;
}

/** Inside a container, even root is often not allowed to mount file systems. */
function canMount(): boolean {
  const folder = mkdtempSync(join(tmpdir(), 'parley-mount-'));
  const mount = ['-t', 'tmpfs', '-o', 'size=1m', 'parley-test', folder];
  const isMounted = spawnSync('mount', mount, { stdio: 'ignore' }).status === 0;
  if (isMounted) spawnSync('umount', [folder], { stdio: 'ignore' });
  rmdirSync(folder);
  return isMounted;
}
