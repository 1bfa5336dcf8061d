/** Adds uWebSockets.js to a program, with only the binary for its Node on this machine's architecture, and checks that it works. */
import { spawnSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { log, readManifest, ROOT, run, writeJson } from './commands.ts';
import { formatSection, NOTICES } from './notices.ts';

export interface UwsRelease {
  readonly repository: string;
  readonly version: string;
  readonly commit: string;
}

/** Git verifies every file against the commit ID, whereas a tag can be moved. */
export const UWS_RELEASE: UwsRelease = {
  repository: 'https://github.com/uNetworking/uWebSockets.js.git',
  version: '20.69.0',
  commit: 'dddd8ffd1b2c28a66022160923ca92f064cdacb4',
};

interface UwsOptions {
  /** `yes` to download the release, `no` to omit the library, or a directory with the release's files. */
  readonly source: string;
  /** The Node binary that runs the program. */
  readonly node: string;
  readonly release?: UwsRelease;
}

const NAME = 'uWebSockets.js';
/** The name that `loadUws` resolves. */
const BUNDLED_PACKAGE = `${NAME}-bundled`;
const ALTERNATIVES =
  'pass --uws with a directory that has a copy, or --uws no to use the ws library';
const PROBE = join(import.meta.dirname, 'uws-probe.ts');
const PROBE_MS_MAX = 60_000;

export function addUws(program: string, { source, node, release = UWS_RELEASE }: UwsOptions): void {
  if (source === 'no') return;
  const { version } = release;
  log(`Adding ${NAME} ${version} ...`);
  const work = mkdtempSync(join(tmpdir(), 'parley-uws-'));
  try {
    const folder = source === 'yes' ? download(release, work) : source;
    const abi = run(node, ['-p', 'process.versions.modules'], work).trim();
    const files = ['uws.js', `uws_${process.platform}_${process.arch}_${abi}.node`];
    for (const file of ['package.json', ...files])
      if (!existsSync(join(folder, file)))
        throw new Error(`the copy of ${NAME} in ${folder} has no ${file}: ${ALTERNATIVES}`);
    const found = readManifest(folder).version;
    if (found !== version)
      throw new Error(`${folder} has version ${found}: use ${NAME} ${version}`);
    const target = join(program, 'node_modules', BUNDLED_PACKAGE);
    mkdirSync(target, { recursive: true });
    for (const file of files) cpSync(join(folder, file), join(target, file), { dereference: true });
    const license = 'Apache-2.0';
    writeJson(join(target, 'package.json'), { name: NAME, version, license, main: 'uws.js' });
    probe(node, target);
    const text = readFileSync(join(ROOT, 'deploy/licenses/uwebsockets.txt'), 'utf8');
    appendFileSync(
      join(program, NOTICES),
      `\n${formatSection(`${NAME} ${version} (${license})`, [text])}`,
    );
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/** The server falls back to `ws` if the library does not load, so a faulty copy would otherwise go unnoticed. */
function probe(node: string, folder: string): void {
  const { status, signal, stderr, error } = spawnSync(node, [PROBE, folder], {
    encoding: 'utf8',
    // With NODE_USE_ENV_PROXY, Node would send even a loopback connection to the proxy.
    env: { ...process.env, no_proxy: '*' },
    timeout: PROBE_MS_MAX,
  });
  if (status === 0) return log(`${NAME} loads and carries a message.`);
  // The package also supports systems that are too old for the library, so they must be able to build it.
  const [, glibc] = /`(GLIBC_[\d.]+)' not found/.exec(stderr) ?? [];
  if (glibc !== undefined)
    return log(
      `WARNING: ${NAME} is included but not checked, because this machine lacks ${glibc}. On such machines, the server uses ws. To check the library, build on a newer system.`,
    );
  const why = error?.message ?? signal ?? `exit code ${status}`;
  throw new Error(
    `${NAME} did not load and carry a message (${why}): ${ALTERNATIVES}\n${stderr.trim()}`,
  );
}

/** Returns `folder`, which then contains the release. */
function download({ repository, commit }: UwsRelease, folder: string): string {
  try {
    run('git', ['init', '--quiet'], folder);
    run('git', ['fetch', '--quiet', '--depth=1', repository, commit], folder);
    run('git', ['checkout', '--quiet', '--detach', commit], folder);
    return folder;
  } catch (cause) {
    const why = cause instanceof Error ? cause.message.trim() : String(cause);
    throw new Error(`cannot download ${NAME} from ${repository} (${why}): ${ALTERNATIVES}`, {
      cause,
    });
  }
}
