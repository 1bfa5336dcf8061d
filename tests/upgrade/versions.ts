/** Versions of before, out of git's history, each with the packages of its own lock file and a Node that runs it. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

/** What starts a server: a Node and its arguments. */
export type Version = readonly string[];

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const NPM_QUIET = ['--no-save', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
const NODE_PACKAGE = `node-linux-${process.arch}`;
/** The released binding of RocksDB crashes on every Node newer than 22.1. */
const RELEASED_NODE = '20.19.0';
const run = promisify(execFile);

export const THIS_VERSION: Version = [process.execPath, join(ROOT, 'server/main.ts')];

/** The first version that ran as a cluster. tools/test.mjs names its commit too, and that of the next one. */
export async function firstCluster(): Promise<Version> {
  const folder = await built('2742b741', () => Promise.resolve());
  return [process.execPath, join(folder, 'server/main.ts')];
}

/** It runs on one node alone, and has to be compiled. */
export async function released(): Promise<Version> {
  const folder = await built('d9f5a09', async (cwd) => {
    // Types were checked when it was made, and their packages are not installed.
    const compilerOptions = { noCheck: true, noEmitOnError: false, types: [] };
    const config = { extends: './tsconfig.server.json', compilerOptions, include: ['server'] };
    writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify(config));
    await run(join(ROOT, 'node_modules/.bin/tsc'), ['-p', 'tsconfig.json'], { cwd });
    const home = join(cwd, 'node');
    mkdirSync(home);
    writeFileSync(join(home, 'package.json'), '{"private":true}');
    await run('npm', ['install', ...NPM_QUIET, `${NODE_PACKAGE}@${RELEASED_NODE}`], { cwd: home });
  });
  const node = join(folder, 'node/node_modules', NODE_PACKAGE, 'bin/node');
  return [node, join(folder, 'dist/server/main.js')];
}

/** Kept in the clone for the next run. */
async function built(commit: string, finish: (folder: string) => Promise<void>): Promise<string> {
  const folder = join(ROOT, '.parley/versions', commit);
  const mark = join(folder, 'built');
  if (existsSync(mark)) return folder;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const archive = join(folder, 'sources.tar');
  await run('git', ['archive', '--output', archive, commit], { cwd: ROOT });
  await run('tar', ['-xf', archive], { cwd: folder });
  const wanted = ['--omit=dev', '--include=optional', '--workspaces=false'];
  await run('npm', ['install', ...NPM_QUIET, ...wanted], { cwd: folder });
  await finish(folder);
  writeFileSync(mark, '');
  return folder;
}
