/** Finds the server's source files by their content, so that the names in a file are still found if the file is moved. */
import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT: string = fileURLToPath(new URL('../../..', import.meta.url));

const NOT_SERVER =
  /^(node_modules|dist|data|clients|tests|testing|bench|conformance|cli|tools|docs|gen)$|\.test\.ts$/;

export function readServerSources(): readonly string[] {
  const exclude = (path: string): boolean => NOT_SERVER.test(basename(path));
  return globSync('**/*.ts', { cwd: ROOT, exclude })
    .filter((path) => !exclude(path))
    .map((path) => readFileSync(join(ROOT, path), 'utf8'));
}
