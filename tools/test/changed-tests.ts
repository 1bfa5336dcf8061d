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

/** A single dot is usually a separator. */
const RELATIVE_PATH = /^\.\.?\/|^\.\.$/;

/** Ignores a move within a tier, paths that follow a move, formatting, comments and import declarations. */
export function findChangedTests(
  files: readonly TestFile[],
  { paths, readBefore, readAfter }: Revisions,
): TestFile[] {
  const removed = paths.filter((path) => readAfter(path) === undefined);
  const added = keepSameNames(paths, removed).filter((path) => readBefore(path) === undefined);
  const movedAway = keepSameNames(removed, added);
  const normalizeBefore = (path: string): string | undefined =>
    normalizeCode(path, readBefore(path), movedAway);
  const removedTests = removed
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => ({ suffix: getSuffix(path), code: normalizeBefore(path) }));
  return files.filter(({ path }) => {
    if (!paths.includes(path)) return false;
    const code = normalizeCode(path, readAfter(path), added);
    if (code === undefined) return true;
    const isMoved = removedTests.some((old) => old.suffix === getSuffix(path) && old.code === code);
    return !isMoved && normalizeBefore(path) !== code;
  });
}

/** Returns the paths whose file name also appears in `others`. */
function keepSameNames(paths: readonly string[], others: readonly string[]): string[] {
  const names = new Set(others.map((path) => posix.basename(path)));
  return paths.filter((path) => names.has(posix.basename(path)));
}

function getSuffix(path: string): string {
  return posix.basename(path).replace(/^[^.]+/, '');
}

/** Returns the syntax tree as text, or undefined if the source is missing or invalid. */
function normalizeCode(
  file: string,
  source: string | undefined,
  moved: readonly string[],
): string | undefined {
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
    if (typeof value === 'string' && (key === 'value' || key === 'cooked'))
      return normalizePath(file, value, moved);
    return typeof value === 'bigint' ? String(value) : value;
  });
}

/** Resolves a relative path in `file`, and reduces the path of a moved file to its name. Returns other text unchanged. */
function normalizePath(file: string, text: string, moved: readonly string[]): string {
  const isRelative = RELATIVE_PATH.test(text);
  const target = isRelative ? posix.join(posix.dirname(file), text) : text;
  const isMoved = moved.some(
    (path) => path === target || (!isRelative && path.endsWith(`/${target}`)),
  );
  if (isMoved) return posix.basename(target);
  return isRelative ? `<root>/${target}` : text;
}
