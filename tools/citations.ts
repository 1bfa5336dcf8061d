/**
 * Extracts the citations that say what each test covers. Tests can cite requirements from
 * docs/contribute/*requirements.md (`R016`), conformance cases (`case 17`, `cases 1, 2`), the web client's acceptance
 * cases (`web case 5`, or `case 5` in a browser test) and the SDK's invariants (`S4`). tools/rows.ts lists the
 * documents that define them. A citation can appear in a test's title or in a comment above the test.
 */
import { posix } from 'node:path';

interface Citation {
  /** `R016`, `case 17`, `web case 5` or `S4`. */
  readonly what: string;
  /** The title of the test or suite. Citations in a file's header comment do not have a title. */
  readonly title: string;
}

export interface RequirementRow {
  readonly row: string;
  readonly text: string;
}

/** A row of the requirement tables. */
interface Requirement extends RequirementRow {
  readonly status: string;
  /** The cell that links to the row's tests. */
  readonly tests: string;
}

export const REQUIREMENT_PAGES = [
  'docs/contribute/requirements.md',
  'docs/contribute/server-requirements.md',
];

const RANGE_MAX = 100;
const CASES = /\b(web\s+)?[Cc]ases?\s+(\d+(?:\s*(?:,|and|–|-)\s*\d+)*)/g;
const ROWS = /\bR(\d{3})(?:\s*[–-]\s*R?(\d{3}))?\b/g;
const INVARIANTS = /(?<![\w-])S(\d{1,2})(?:\s*[–-]\s*S?(\d{1,2}))?(?![\w-])/g;
const INVARIANT_LAST = 19;
const TITLE =
  /\b(?:it|describe|context)(?:\.\w+)?\(\s*(?:'((?:[^'\\]|\\.)*)'|"((?:[^"\\]|\\.)*)"|`((?:[^`\\]|\\.)*)`)/g;
const COMMENT = /\/\*[\s\S]*?\*\/|(?<![:'"`])\/\/[^\n]*/g;

/**
 * Returns true if the file should be scanned for citations. This applies to tests, shared test suites, simulations and
 * benchmarks.
 */
export function shouldScan(path: string): boolean {
  return (
    /(\.test|\.sim|contract)\.tsx?$/.test(path) ||
    /^(tests|bench)\/.*\.ts$/.test(path) ||
    /\/testing\/.*\.ts$/.test(path)
  );
}

/** Returns all citations in a file, in order. Duplicates with the same number and title are removed. */
export function findCitations(path: string, text: string): readonly Citation[] {
  const titles = [...text.matchAll(TITLE)].map((match) => ({
    at: match.index,
    title: (match[1] ?? match[2] ?? match[3] ?? '').replaceAll(/\\(['"`])/g, '$1'),
  }));
  const comments = [...text.matchAll(COMMENT)].map((match) => ({
    at: match.index,
    said: match[0],
    title: titles.find(({ at }) => at > match.index)?.title ?? '',
  }));
  const passages = [...titles.map(({ at, title }) => ({ at, said: title, title })), ...comments];
  const found = passages
    .toSorted((a, b) => a.at - b.at)
    .flatMap((item) => findCitedIds(path, item.said).map((what) => ({ what, title: item.title })));
  const once = new Map(found.map((citation) => [`${citation.what}\0${citation.title}`, citation]));
  return [...once.values()];
}

/** Returns each requirement (`| R001 | text | status | tests |`), in order. A missing cell is empty. */
export function parseRequirements(document: string): readonly Requirement[] {
  return [...document.matchAll(/^\| *(R\d{3}\b.*)$/gm)].map(([, line = '']) => {
    const [row = '', text = '', status = '', tests = ''] = line
      .split('|')
      .map((cell) => cell.trim());
    return { row, text, status, tests };
  });
}

/** Reports each requirement that repeats an ID, lacks a status, or has no existing test for its status. */
export function findRequirementProblems(
  requirements: readonly Requirement[],
  exists: (path: string) => boolean,
): string[] {
  return requirements.flatMap(({ row, status, tests }, index) => {
    const problems: string[] = [];
    const [, kind] = /^\**(Met|Measured|Modeled|Unmet)\b/.exec(status) ?? [];
    const paths = [...tests.matchAll(/\]\(([^)]+)\)/g)].map(([, link = '']) =>
      posix.join('docs/contribute', link),
    );
    if (requirements.findIndex((other) => other.row === row) < index)
      problems.push('is listed twice');
    if (kind === undefined) problems.push('needs the status Met, Measured, Modeled or Unmet');
    if (kind === 'Measured' && !/\bwith \S/.test(status))
      problems.push('needs a size, as in "Measured with 100 users"');
    if (paths.length === 0 && !(kind === 'Unmet' && tests === 'None'))
      problems.push('needs a link to a test, or "None" if it is unmet');
    for (const path of paths) {
      if (!exists(path)) problems.push(`names ${path}, which does not exist`);
      else if (!shouldScan(path)) problems.push(`names ${path}, which is not a test or benchmark`);
    }
    return problems.map((problem) => `${row} ${problem}`);
  });
}

/** Returns the conformance cases (`17 given, when -> then`, in the document's first code fence), in order. */
export function parseConformanceCases(document: string): readonly RequirementRow[] {
  const [, list = ''] = /^```\n([\s\S]*?)^```/m.exec(document) ?? [];
  return [...list.matchAll(/^(\d+) (.+)$/gm)].map(([, number = '', text = '']) => ({
    row: `case ${number}`,
    text,
  }));
}

/** Acceptance cases of the web client (`5. Server kill …`, under `## Acceptance`), in order. */
export function parseAcceptanceCases(document: string): readonly RequirementRow[] {
  const list = document.slice(document.search(/^## Acceptance/m));
  return [...list.matchAll(/^(\d+)\. (.+)$/gm)].map(([, number = '', text = '']) => ({
    row: `web case ${number}`,
    text,
  }));
}

/** The SDK's invariants (`- S4 Clearing the draft …`), in order. */
export function parseSdkInvariants(document: string): readonly RequirementRow[] {
  return [...document.matchAll(/^- (S\d{1,2}) (.+)$/gm)].map(([, row = '', text = '']) => ({
    row,
    text,
  }));
}

function findCitedIds(path: string, text: string): string[] {
  const isBrowser = /^(clients\/web|tests\/browser)\//.test(path);
  const isClient = isBrowser || /^(clients|tests)\//.test(path);
  const rows = [...text.matchAll(ROWS)].flatMap(([, from, through]) =>
    range(Number(from), Number(through ?? from)).map((n) => `R${String(n).padStart(3, '0')}`),
  );
  const cases = [...text.matchAll(CASES)].flatMap(([, web, list = '']) =>
    parseNumberList(list).map((n) => `${web !== undefined || isBrowser ? 'web ' : ''}case ${n}`),
  );
  const invariants = !isClient
    ? []
    : [...text.matchAll(INVARIANTS)]
        .flatMap(([, from, through]) => range(Number(from), Number(through ?? from)))
        .filter((n) => n >= 1 && n <= INVARIANT_LAST)
        .map((n) => `S${n}`);
  return [...rows, ...cases, ...invariants];
}

/** `1–4, 6 and 8` → 1 2 3 4 6 8. */
function parseNumberList(list: string): number[] {
  return list
    .split(/,|and/)
    .map((part) => part.trim().split(/\s*[–-]\s*/))
    .flatMap(([from, through]) => range(Number(from), Number(through ?? from)));
}

function range(from: number, through: number): number[] {
  const count = Math.min(Math.max(through - from + 1, 0), RANGE_MAX);
  return Array.from({ length: count }, (_, i) => from + i);
}
