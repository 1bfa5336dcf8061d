/** Reads the current commit and the changed paths from git. */
import { spawnSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Revisions } from './changed-tests.ts';

const RECENT_COMMITS = 20;
const OUTPUT_BYTES_MAX = 64 << 20;

export interface Changes extends Revisions {
  readonly base: string;
  /** Includes uncommitted and untracked files, and both names of a renamed file. */
  readonly paths: readonly string[];
}

/** Returns the changes since HEAD diverged from `base`. Without a base, it returns those of the latest and the unpushed commits. */
export function readChanges(root: string, base: string | undefined): Changes {
  const given = base ? queryGit(root, 'merge-base', '--', base, 'HEAD') : undefined;
  if (base && given === undefined)
    throw new Error(
      `CI_BASE names ${base}, which is not in this clone's history. Fetch it, or unset CI_BASE to use the last ${RECENT_COMMITS} commits.`,
    );
  const commit = given ?? findDefaultBase(root);
  const paths = [
    runGit(root, 'diff', '--name-only', '--no-renames', '-z', commit, '--'),
    runGit(root, 'ls-files', '--others', '--exclude-standard', '-z'),
  ].flatMap((output) => output.split('\0').filter(Boolean));
  return {
    base: commit.slice(0, 8),
    paths,
    readBefore: (path) => queryGit(root, 'show', `${commit}:${path}`),
    readAfter: (path) => readRegularFile(join(root, path)),
  };
}

/** A changed path can also be a submodule, a link to a folder, or a file that a folder replaced. */
function readRegularFile(path: string): string | undefined {
  const isFile = statSync(path, { throwIfNoEntry: false })?.isFile();
  return isFile ? readFileSync(path, 'utf8') : undefined;
}

function findDefaultBase(root: string): string {
  const recent =
    queryGit(root, 'rev-parse', '--verify', `HEAD~${RECENT_COMMITS}`) ??
    runGit(root, 'rev-list', '-1', '--max-parents=0', 'HEAD');
  return queryGit(root, 'merge-base', recent, '@{upstream}') ?? recent;
}

/** Returns the commit's short hash, followed by `-dirty` if tracked files have uncommitted changes. */
export function describeCommit(root: string): string {
  return runGit(root, 'describe', '--always', '--dirty', '--exclude=*');
}

function runGit(root: string, ...args: string[]): string {
  const output = queryGit(root, ...args);
  if (output !== undefined) return output;
  throw new Error(`"git ${args.join(' ')}" failed. Run this command in a git clone that you own.`);
}

function queryGit(root: string, ...args: string[]): string | undefined {
  const { status, signal, stdout } = spawnSync('git', args, {
    cwd: root,
    encoding: 'utf8',
    maxBuffer: OUTPUT_BYTES_MAX,
  });
  if (signal !== null) throw new Error(`git was stopped by ${signal}, before any test ran.`);
  return status === 0 ? stdout.trim() : undefined;
}
