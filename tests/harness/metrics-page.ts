/** Reads a server's `/metrics`, with the token in `PARLEY_METRICS_TOKEN` if that is set. */
export async function fetchMetricsPage(url: string): Promise<string> {
  const token = process.env['PARLEY_METRICS_TOKEN'] ?? '';
  const headers = token === '' ? {} : { authorization: `Bearer ${token}` };
  const response = await fetch(new URL('/metrics', url), { headers });
  const text = await response.text();
  if (response.status === 401)
    throw new TypeError(`${url} protects its metrics: set PARLEY_METRICS_TOKEN to its token`);
  return text;
}

export async function fetchMetric(nodeUrl: string, name: string): Promise<number> {
  return (await fetchMetrics(nodeUrl, [name]))[0] ?? 0;
}

/** Reads several metrics with one request. Each value is the sum over all labels. */
export async function fetchMetrics(nodeUrl: string, names: readonly string[]): Promise<number[]> {
  const lines = (await fetchMetricsPage(nodeUrl)).split('\n');
  return names.map((name) =>
    lines
      .filter((line) => line.startsWith(`${name} `) || line.startsWith(`${name}{`))
      .reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' ') + 1)), 0),
  );
}
