// @requires buildah curl mmdebstrap namespaces
// @lock npm-pack
// @covers Dockerfile .dockerignore tools/package tools/release
/**
 * Builds the Dockerfile with buildah, and runs the image without a container engine or a registry. The base image is a
 * stand-in for the official one: a minimal Debian with Node, libatomic1, npm and the user `node`. The image omits
 * uWebSockets.js, which is only on GitHub. .ci/smoke/image checks an image that includes it.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getCACertificates } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { buildDebianSystem } from './debian-cache.ts';
import { assertLockedVersions } from './installed-packages.ts';
import { ChatPair, Machine, RETRY, watchProcess, type RunningProcess } from './machine.ts';

interface ImageConfig {
  readonly Cmd: readonly string[];
  readonly Env: readonly string[];
  readonly Healthcheck: { readonly Test: readonly string[] };
  readonly Volumes: Readonly<Record<string, object>>;
}

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** A server that listens only on 127.0.0.1 does not answer at this address, or at a published port. */
const SERVER = 'http://127.0.0.2:8080';
const NODE_UID = 1000;
const BUILD_TIMEOUT_MS = 25 * 60_000;

let folder = '';

describe('the container image', () => {
  let config: ImageConfig;
  let network: Machine;
  let server: RunningProcess | undefined;
  let chat: ChatPair;

  before(async function () {
    this.timeout(BUILD_TIMEOUT_MS);
    folder = mkdtempSync(join(tmpdir(), 'parley-image-'));
    await createBaseImage();
    const uws = '--build-arg=WITH_UWS=no';
    await buildah('build', '--pull-never', '--tag=parley', uws, ...shareNetworkSettings(), ROOT);
    config = (JSON.parse(await buildah('inspect', 'parley')) as { Docker: { config: ImageConfig } })
      .Docker.config;
    // As in Docker, a new volume starts as a copy of the image's directory, including its owner.
    await buildah('from', '--pull-never', '--name=files', 'parley');
    mkdirSync(join(folder, 'files'));
    const paths = [...Object.keys(config.Volumes), '/opt'];
    await buildah(
      'run',
      '--user=root',
      `--volume=${folder}/files:/mnt`,
      'files',
      'cp',
      '-a',
      ...paths,
      '/mnt',
    );
    network = await Machine.start([]);
  });

  after(async () => {
    if (server?.hasExited() === false) server.signal('SIGKILL');
    await server?.ended;
    await network?.kill();
    rmSync(folder, { recursive: true, force: true });
  });

  it('contains only the versions in the lock file', () => {
    assertLockedVersions(join(folder, 'files/opt/parley'));
  });

  it('passes its health check only once the server runs', async () => {
    const check = config.Healthcheck.Test.slice(1);
    await assert.rejects(run(check), /ECONNREFUSED/);
    await startServer();
    await exec(check);
  });

  it('serves chat and the web client as a user other than root', async () => {
    chat = await ChatPair.create(network, SERVER);
    await chat.send(SERVER, 'in the first container');
    await chat.assertComplete(SERVER);
    assert.match(await network.sh(`curl -fsS ${SERVER}/`), /\/assets\//);
    assert.equal(statSync(`/proc/${findServerPid()}`).uid, NODE_UID);
    assert.equal(statSync(join(folder, 'files/key/parley.key')).uid, NODE_UID);
  });

  it('serves the advertised WebSocket port', async () => {
    assert.match(await network.sh(`curl -fsS ${SERVER}/v1/meta`), /"ws:\/\/127\.0\.0\.2:8082\//);
    assert.match(await network.sh('curl -si http://127.0.0.2:8082/'), /^HTTP\/1\.1 200/);
  });

  it('has the admin command, and an ffmpeg that encodes H.264', async () => {
    assert.match(await exec(['parley', 'user', 'list']), /ana[\s\S]*bob/);
    await run('ffmpeg -v error -f lavfi -i testsrc=duration=1 -c:v libx264 -f null -'.split(' '));
  });

  it('stops cleanly, and keeps its messages in a new container', async () => {
    process.kill(findServerPid(), 'SIGTERM');
    assert.equal((await server?.ended)?.code, 0, server?.getOutput());
    await startServer();
    await chat.send(SERVER, 'in the second container');
    await chat.assertComplete(SERVER);
  });

  it('keeps its messages when the container is killed', async () => {
    server?.signal('SIGKILL');
    await server?.ended;
    await startServer();
    await chat.assertComplete(SERVER);
  });

  async function startServer(): Promise<void> {
    server = await startContainer(config.Cmd);
    const { getOutput, hasExited } = server;
    await waitFor(() => /Parley is ready/.test(getOutput()) || hasExited(), getOutput, RETRY);
    assert.ok(!hasExited(), getOutput());
  }

  async function run(command: readonly string[]): Promise<string> {
    return readOutput(await startContainer(command));
  }

  /** Runs a command in the server's container, like `docker exec`. */
  function exec(command: readonly string[]): Promise<string> {
    const enter = [`--target=${findServerPid()}`, '--mount', '--net', '--pid', '--root', '--wd'];
    const user = [`--setuid=${NODE_UID}`, `--setgid=${NODE_UID}`];
    const env = ['/usr/bin/env', '-i', ...config.Env];
    return readOutput(watchProcess(spawn('nsenter', [...enter, ...user, ...env, ...command])));
  }

  /** The containers share only the network and the volumes. */
  async function startContainer(command: readonly string[]): Promise<RunningProcess> {
    const name = (await buildah('from', '--pull-never', 'parley')).trim();
    // buildah can prefer its own empty volumes to the mounted ones. A trailing hyphen removes them.
    await buildah(
      'config',
      ...Object.keys(config.Volumes).map((path) => `--volume=${path}-`),
      name,
    );
    const volumes = Object.keys(config.Volumes).map(
      (path) => `--volume=${join(folder, 'files', path)}:${path}`,
    );
    const args = formatBuildahCommand(['run', ...volumes, name, ...command]);
    return watchProcess(spawn('nsenter', [`--target=${network.pid}`, '--net', 'unshare', ...args]));
  }

  /** The server is the first of buildah's descendants that runs Node. */
  function findServerPid(): number {
    const pids = [`${server?.pid}`];
    for (const pid of pids) {
      if (readlinkSync(`/proc/${pid}/exe`).endsWith('/node')) return Number(pid);
      for (const file of globSync(`/proc/${pid}/task/*/children`))
        pids.push(...(readFileSync(file, 'utf8').match(/\d+/g) ?? []));
    }
    assert.fail('the server is not running');
  }
});

async function createBaseImage(): Promise<void> {
  const dockerfile = readFileSync(join(ROOT, 'Dockerfile'), 'utf8');
  const [, name = '', major, suite = ''] = /^FROM (node:(\d+)-(\w+)-slim)/m.exec(dockerfile) ?? [];
  const local = join(folder, 'local');
  npm(
    'install',
    '--global',
    '--ignore-scripts',
    `--prefix=${local}`,
    `node-linux-${process.arch}@${major}`,
    'npm@11',
  );
  await buildah('from', '--name=base', 'scratch');
  await buildah('add', 'base', buildDebianSystem(suite, ['libatomic1']), '/');
  await buildah('copy', 'base', local, '/usr/local');
  await buildah('config', '--env=PATH=/usr/local/bin:/usr/sbin:/usr/bin', 'base');
  await buildah('run', 'base', 'useradd', '--create-home', `--uid=${NODE_UID}`, 'node');
  await buildah('commit', '--rm', 'base', name);
}

/** Mounts the host's registry setting and certificates during the build. buildah passes on the proxy variables itself. */
function shareNetworkSettings(): string[] {
  const bundle = '/etc/ssl/certs/ca-certificates.crt';
  const files = [bundle, npm('config', 'get', 'cafile')].filter(existsSync);
  const certificates = [...getCACertificates(), ...files.map((file) => readFileSync(file, 'utf8'))];
  writeFileSync(join(folder, 'ca.crt'), certificates.join('\n'));
  writeFileSync(
    join(folder, 'npmrc'),
    `registry=${npm('config', 'get', 'registry')}\ncafile=${bundle}\n`,
  );
  return [`--volume=${folder}/ca.crt:${bundle}:ro`, `--volume=${folder}/npmrc:/root/.npmrc:ro`];
}

function npm(...args: string[]): string {
  return execFileSync('npm', args, { cwd: folder, encoding: 'utf8' }).trim();
}

function buildah(...args: string[]): Promise<string> {
  return readOutput(watchProcess(spawn('unshare', formatBuildahCommand(args))));
}

/** Returns arguments for `unshare`, whose namespaces ensure that no mount or process outlives the command. */
function formatBuildahCommand(args: readonly string[]): string[] {
  return [
    ...['--mount-proc', '--ipc', '--pid', '--kill-child'],
    // The shell reaps orphans, like `init: true` in compose.yaml.
    ...['sh', '-c', 'mount -t tmpfs none /dev/shm && "$@"; exit', 'sh'],
    ...['env', 'BUILDAH_ISOLATION=chroot', 'BUILDAH_FORMAT=docker', `TMPDIR=${folder}`],
    ...[
      'buildah',
      '--storage-driver=overlay',
      `--root=${folder}/storage`,
      `--runroot=${folder}/run`,
      ...args,
    ],
  ];
}

async function readOutput({ ended }: RunningProcess): Promise<string> {
  const { code, out, output } = await ended;
  assert.equal(code, 0, output);
  return out;
}
