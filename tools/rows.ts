/**
 * `npm run rows` lists every requirement in docs/contribute/*requirements.md and every case and invariant in the design
 * documents, along with the tests that cite them. It also lists the ones that are not cited by any test. `--brief`
 * prints only the counts. It always exits with 0, because it reports coverage without enforcing it.
 */
import { readFileSync, readdirSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  parseAcceptanceCases,
  findCitations,
  parseConformanceCases,
  shouldScan,
  parseRequirements,
  parseSdkInvariants,
  REQUIREMENT_PAGES,
} from './citations.ts';
import type { RequirementRow } from './citations.ts';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const SKIPPED = /^(node_modules|dist.*|data|gen|\..*)$/;
const TEXT_COLUMNS = 76;

type CitationIndex = ReadonlyMap<string, readonly string[]>;

function listSources(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(folder, entry.name);
    if (entry.isDirectory()) return SKIPPED.test(entry.name) ? [] : listSources(path);
    return shouldScan(path) ? [path] : [];
  });
}

/** Maps each citation to the places that cite it. */
function indexTests(): CitationIndex {
  const index = new Map<string, string[]>();
  // Skip this tool's own tests, whose citations are only fixtures.
  for (const path of listSources('.').toSorted())
    for (const { what, title } of path.startsWith('tools/')
      ? []
      : findCitations(path, readSource(path))) {
      const places = index.get(what) ?? [];
      places.push(title === '' ? path : `${path}: ${title}`);
      index.set(what, places);
    }
  return index;
}

function printTable(heading: string, rows: readonly RequirementRow[], index: CitationIndex): void {
  print(`\n## ${heading}`);
  if (process.argv.includes('--brief')) return;
  print('');
  for (const { row, text } of rows) {
    const places = index.get(row) ?? [];
    print(`${row.padEnd(14)} ${String(places.length).padStart(3)}  ${truncate(text)}`);
    for (const place of places) print(`                     ${place}`);
  }
}

function printSummary(rows: readonly RequirementRow[], index: CitationIndex): void {
  const without = rows.filter(({ row }) => !index.has(row)).map(({ row }) => row);
  print(
    `\n${rows.length} in total, ${rows.length - without.length} cited, ${without.length} not cited.`,
  );
  if (without.length > 0) print(`Not cited: ${without.join(' ').replaceAll(/(web )?case /g, '')}`);
}

function truncate(text: string): string {
  return text.length <= TEXT_COLUMNS ? text : `${text.slice(0, TEXT_COLUMNS - 1)}…`;
}

function readSource(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function main(): void {
  const index = indexTests();
  const lists = [
    {
      heading: 'Requirements',
      rows: REQUIREMENT_PAGES.flatMap((page) => parseRequirements(readSource(page))),
    },
    {
      heading: 'Conformance',
      rows: parseConformanceCases(readSource('conformance/cases.md')),
    },
    { heading: 'SDK invariants', rows: parseSdkInvariants(readSource('clients/sdk/design.md')) },
    { heading: 'Web client', rows: parseAcceptanceCases(readSource('clients/web/design.md')) },
  ];
  for (const { heading, rows } of lists) {
    printTable(heading, rows, index);
    printSummary(rows, index);
  }
  const known = new Set(lists.flatMap(({ rows }) => rows.map(({ row }) => row)));
  const unknown = [...index.keys()].filter((what) => !known.has(what));
  if (unknown.length > 0) print(`\nCited, but in no document: ${unknown.join(', ')}`);
}

main();
