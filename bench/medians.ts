/** Combines several runs of a scenario into one report by taking the median of every number. */

/** The result has the same shape as the reports. Non-numeric values come from the first report. Requires at least one report. */
export function computeMedians(reports: readonly unknown[]): unknown {
  const [first] = reports;
  if (typeof first === 'number')
    return computeMedian(reports.filter((one) => typeof one === 'number'));
  if (typeof first !== 'object' || first === null || Array.isArray(first)) return first;
  return Object.fromEntries(
    Object.keys(first).map((field) => [
      field,
      computeMedians(reports.map((one) => getField(one, field))),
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
