/** Finds test files and reads the metadata that the runner needs: each file's suffix and annotations. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

/** The suffix in a test file's name. Files without a suffix are unit tests. */
export type Kind = 'unit' | 'int' | 'sys' | 'full' | 'soak';

export const TIERS = {
  fast: { command: 'npm run test:fast', kinds: ['unit'] },
  default: { command: 'npm test', kinds: ['unit', 'int', 'sys'] },
  all: { command: 'npm run test:all', kinds: ['unit', 'int', 'sys', 'full'] },
  soak: { command: 'npm run test:soak', kinds: ['soak'] },
} as const;

export type Tier = keyof typeof TIERS;

export interface TestFile {
  /** Relative to the root of the repository. */
  readonly path: string;
  readonly kind: Kind;
  /** `@requires`: what the file needs besides Node and npm. */
  readonly requires: readonly string[];
  /** `@group`: files in the same group run in one process, so that they can share a server. */
  readonly group: string | undefined;
  /** `@lock`: files with the same lock never run at the same time. */
  readonly lock: string | undefined;
  /** `@gate`: CI runs this full-tier file for every change. */
  readonly isGate: boolean;
  /** `@covers`: a change to a path that starts with one of these prefixes makes the file a candidate for CI. */
  readonly covers: readonly string[];
  /** `@no-rerun`: a timeout can mean a lost message, or access that did not end. */
  readonly hasNoRerun: boolean;
  /** True for end-to-end test files, unless they have `@no-rerun`. */
  readonly isRerunnable: boolean;
  /** The test files that this soak file imports, except those that `@differs` applies to. */
  readonly replaces: readonly string[];
}

const ANNOTATION = /^\/\/ @(\S+) *(.*)$/;
const ANNOTATIONS = ['requires', 'group', 'lock', 'no-rerun', 'gate', 'covers', 'differs'];
const IMPORTED_TEST = /(?<=^import ').*\.test\.ts(?=';)/gm;
/** Colocated tests, simulations and fuzzing are deterministic, regardless of their tier. */
const END_TO_END = /^tests\/(?!sim\/|fuzz\/)/;
const NOT_SOURCE = /^(node_modules|dist|dist-test|\..*)$/;
const NOT_SOURCE_AT_ROOT = /^(data|data-.*|coverage)$/;

export function isSourcePath(path: string): boolean {
  const parts = path.split('/');
  return !NOT_SOURCE_AT_ROOT.test(parts[0] ?? '') && !parts.some((part) => NOT_SOURCE.test(part));
}

export function findTestFiles(root: string, folder = ''): TestFile[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(folder, entry.name);
    if (!isSourcePath(path)) return [];
    if (entry.isDirectory()) return findTestFiles(root, path);
    if (!/\.test\.[cm]?[jt]sx?$/.test(path)) return [];
    return [parseTestFile(path, readFileSync(join(root, path), 'utf8'))];
  });
}

export function parseTestFile(path: string, text: string): TestFile {
  const suffix = /^[^.]+(?:\.(int|sys|full|soak))?\.test\.ts$/.exec(posix.basename(path));
  if (suffix === null)
    throw new Error(
      `${path} belongs to no test tier. End its name with .test.ts, .int.test.ts, .sys.test.ts, .full.test.ts or .soak.test.ts.`,
    );
  const kind = (suffix[1] ?? 'unit') as Kind;
  const annotations = new Map<string, string[]>();
  for (const line of text.split(/\r?\n/)) {
    const [, name, value = ''] = ANNOTATION.exec(line) ?? [];
    if (name === undefined || name.startsWith('ts-')) continue;
    if (!ANNOTATIONS.includes(name))
      throw new Error(`${path}: unknown annotation @${name}. Use @${ANNOTATIONS.join(', @')}.`);
    annotations.set(name, [...(annotations.get(name) ?? []), ...(value.match(/[^\s,]+/g) ?? [])]);
  }
  const requires = annotations.get('requires') ?? [];
  if (requires.length > 0 && kind !== 'full' && kind !== 'soak')
    throw new Error(
      `${path} has @requires, but npm test may need only Node and npm. Rename it to *.full.test.ts.`,
    );
  if ((annotations.has('gate') || annotations.has('covers')) && kind !== 'full')
    throw new Error(`${path}: @gate and @covers apply only to *.full.test.ts files. Remove them.`);
  const differing = annotations.get('differs');
  const imported = kind === 'soak' && differing?.length !== 0 ? text.match(IMPORTED_TEST) : null;
  return {
    path,
    kind,
    requires,
    group: annotations.get('group')?.[0],
    lock: annotations.get('lock')?.[0],
    isGate: annotations.has('gate'),
    covers: annotations.get('covers') ?? [],
    hasNoRerun: annotations.has('no-rerun'),
    isRerunnable:
      (kind === 'sys' || kind === 'full') && END_TO_END.test(path) && !annotations.has('no-rerun'),
    replaces: (imported ?? [])
      .filter((name) => !differing?.includes(posix.basename(name)))
      .map((name) => posix.join(posix.dirname(path), name)),
  };
}

/** Returns the test files of the given kinds that are under `paths`. If `paths` is empty, files are not filtered by path. */
export function selectTestFiles(
  files: readonly TestFile[],
  kinds: readonly Kind[],
  paths: readonly string[],
): TestFile[] {
  const selected = files.filter(({ kind }) => kinds.includes(kind));
  for (const path of paths) {
    if (selected.some((file) => isBelow(file.path, path))) continue;
    const elsewhere = files.find((file) => isBelow(file.path, path));
    const tier = Object.values(TIERS).find((each) =>
      each.kinds.some((kind) => kind === elsewhere?.kind),
    );
    throw new Error(
      tier === undefined
        ? `There is no test file at ${path}. Name a test file or a folder, such as broker/consensus.`
        : `The tests at ${path} belong to another tier. Run: ${tier.command} -- ${path}`,
    );
  }
  return selected.filter(
    (file) => paths.length === 0 || paths.some((path) => isBelow(file.path, path)),
  );
}

function isBelow(file: string, path: string): boolean {
  return path === '' || file === path || file.startsWith(`${path}/`);
}
