import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const PACKAGE = `node-linux-${process.arch}`;

/** Installs a version of Node from npm below the folder, and returns the directory that contains its `node`. */
export function installNode(folder: string, version: string): string {
  const home = join(folder, `node-${version}`);
  const bin = join(home, 'node_modules', PACKAGE, 'bin');
  // npm writes this file last.
  if (existsSync(join(home, 'node_modules/.package-lock.json'))) return bin;
  mkdirSync(home, { recursive: true });
  writeFileSync(join(home, 'package.json'), '{"private":true}');
  const quiet = ['--no-package-lock', '--ignore-scripts', '--loglevel=error'];
  execFileSync('npm', ['install', ...quiet, `${PACKAGE}@${version}`], { cwd: home });
  return bin;
}
