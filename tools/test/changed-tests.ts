/** Finds the test files whose code changed, which the gate always runs. */
import { posix } from 'node:path';
import { parseSync } from 'oxc-parser';
import type { TestFile } from './test-files.ts';

export interface Revisions {
  /** The paths that differ between the two revisions. */
  readonly paths: readonly string[];
  /** Both functions return undefined if the file does not exist in their revision. */
  readonly readBefore: (path: string) => string | undefined;
  readonly readAfter: (path: string) => string | undefined;
}

/** Ignores a move within a tier, formatting, comments and import declarations. */
export function findChangedTests(
  files: readonly TestFile[],
  { paths, readBefore, readAfter }: Revisions,
): TestFile[] {
  const removed = paths.filter(
    (path) => path.endsWith('.test.ts') && readAfter(path) === undefined,
  );
  return files.filter(({ path }) => {
    if (!paths.includes(path)) return false;
    const code = normalizeCode(readAfter(path));
    const origins = [path, ...removed.filter((old) => getSuffix(old) === getSuffix(path))];
    return code === undefined || !origins.some((old) => normalizeCode(readBefore(old)) === code);
  });
}

function getSuffix(path: string): string {
  return posix.basename(path).replace(/^[^.]+/, '');
}

/** Returns the syntax tree as text, or undefined if the source is missing or invalid. */
function normalizeCode(source: string | undefined): string | undefined {
  if (source === undefined) return undefined;
  const { program, errors } = parseSync('test.ts', source, { preserveParens: false });
  if (errors.length > 0) return undefined;
  const statements = program.body.flatMap((node): unknown[] => {
    if (node.type !== 'ImportDeclaration') return [node];
    // Importing another test file adds its tests, and many soak files contain nothing else.
    return node.source.value.endsWith('.test.ts') ? [posix.basename(node.source.value)] : [];
  });
  return JSON.stringify(statements, (key, value: unknown) => {
    if (key === 'start' || key === 'end' || key === 'raw') return undefined;
    return typeof value === 'bigint' ? String(value) : value;
  });
}
