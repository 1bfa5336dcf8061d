/** Reports the results for each case and transport, in both human-readable and machine-readable form. */
import type { CaseResult, Verdict } from './runner.ts';

export interface Report {
  readonly url: string;
  readonly carriers: readonly string[];
  readonly counts: Readonly<Record<Verdict['is'], number>>;
  readonly cases: readonly ReportRow[];
}

interface ReportRow {
  readonly number: number;
  readonly title: string;
  readonly untried?: string;
  readonly verdicts: Readonly<Record<string, Verdict>>;
}

const SIGNS: Readonly<Record<Verdict['is'], string>> = {
  passed: '✓',
  failed: '✗',
  needs: '?',
  later: '-',
  none: '·',
};
const LEGEND = '✓ passed  ✗ failed  ? unmet prerequisite  - unsupported feature  · not applicable';

export function buildReport(
  url: string,
  transports: readonly string[],
  results: readonly CaseResult[],
): Report {
  const counts = { passed: 0, failed: 0, needs: 0, later: 0, none: 0 };
  const cases = results.map(({ case: one, verdicts }) => {
    for (const { is } of Object.values(verdicts)) counts[is]++;
    const { number, title } = one;
    const untried = 'untried' in one ? { untried: one.untried } : {};
    return { number, title, ...untried, verdicts };
  });
  return { url, carriers: transports, counts, cases };
}

export function formatMatrix({ url, carriers: transports, counts, cases }: Report): string {
  const lines = [`Parley at ${url}`, ''];
  for (const [i, name] of transports.entries()) lines.push(`${'│ '.repeat(i)}${name}`);
  for (const row of cases) lines.push(formatRow(row, transports));
  lines.push('', LEGEND);
  const partly = cases.filter(({ untried }) => untried !== undefined);
  if (partly.length > 0) lines.push('', 'Partially tested. Not covered:');
  for (const { number, untried } of partly) lines.push(`${String(number).padStart(3)} ${untried}`);
  for (const { number, title, verdicts } of cases)
    for (const [transport, { is, why }] of Object.entries(verdicts))
      if (is === 'failed') lines.push('', `FAILED on ${transport}: ${number} ${title}`, why);
  const { passed, failed, needs, later, none } = counts;
  lines.push(
    '',
    `${passed} passed, ${failed} failed, ${needs} with unmet prerequisites, ${later} unsupported, ${none} not applicable`,
  );
  return `${lines.join('\n')}\n`;
}

function formatRow({ number, title, verdicts }: ReportRow, transports: readonly string[]): string {
  const all = transports.flatMap((name) => verdicts[name] ?? []);
  const signs = all.map(({ is }) => SIGNS[is]).join(' ');
  const why = all.find(({ is }) => is === 'needs' || is === 'later');
  const more = why === undefined ? '' : ` [${why.is}: ${why.why}]`;
  return `${signs} ${String(number).padStart(3)} ${title}${more}`;
}
