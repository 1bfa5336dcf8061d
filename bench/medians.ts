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
