/** Combines several runs of a scenario into one report by taking the median of every number. */
import { estimateTypicalRatio } from './intervals.ts';

/** These fields are summed, because a median would hide one failed run among three. */
const FAILURE_COUNTS = new Set([
  'invalidRuns',
  'duplicates',
  'disorder',
  'lost',
  'skips',
  'closed',
  'notInHistory',
  'notPushed',
  'notFound',
  'failedSends',
  'failedRequests',
]);

/** The result has the same shape as the reports. Non-numeric values come from the first report. Requires at least one report. */
export function computeMedians(reports: readonly unknown[], name = ''): unknown {
  const [first] = reports;
  if (typeof first === 'number') {
    const values = reports.filter((one) => typeof one === 'number');
    return FAILURE_COUNTS.has(name) ? values.reduce((a, b) => a + b) : computeMedian(values);
  }
  if (typeof first !== 'object' || first === null || Array.isArray(first)) return first;
  // An interval over several runs must include the variation between starts.
  if (reports.length > 1 && 'ratio' in first && 'low' in first)
    return estimateTypicalRatio(reports.map((one) => [Number(getField(one, 'ratio')), 1]));
  return Object.fromEntries(
    Object.keys(first).map((field) => [
      field,
      computeMedians(
        reports.map((one) => getField(one, field)),
        field,
      ),
    ]),
  );
}

/** If there is an even number of values, returns the lower of the middle two. */
function computeMedian(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[(sorted.length - 1) >> 1] ?? 0;
}

function getField(report: unknown, field: string): unknown {
  return typeof report === 'object' && report !== null
    ? (report as Readonly<Record<string, unknown>>)[field]
    : undefined;
}

/** Divides every number in a report by its counterpart. Omits the fields that have no meaningful ratio. */
export function computeRatios(report: unknown, baseline: unknown): unknown {
  if (typeof report === 'number' && typeof baseline === 'number' && baseline > 0)
    return Number((report / baseline).toFixed(2));
  if (typeof report !== 'object' || report === null || Array.isArray(report)) return undefined;
  return Object.fromEntries(
    Object.entries(report)
      .map(([field, value]) => [field, computeRatios(value, getField(baseline, field))])
      .filter(([, ratio]) => ratio !== undefined),
  );
}
