/** Serves `/metrics`, which reports the metrics from the components on every thread in Prometheus format. */
import { Gauge, Counter, Registry, collectDefaultMetrics } from '@prometheus-io/client';
import type { MetricSample } from '../../core/monitoring/observe.ts';
import { sampleThreadTime } from './thread-time.ts';

const DEADLINE_MS = 1000;

/** If a thread does not report in time, its metrics are omitted. */
export async function collectWithTimeout(
  requests: readonly (Promise<readonly MetricSample[]> | undefined)[],
): Promise<readonly MetricSample[]> {
  const late = new Promise<readonly MetricSample[]>((done) =>
    setTimeout(() => done([]), DEADLINE_MS).unref(),
  );
  const results = requests.map((one) => Promise.race([one ?? Promise.resolve([]), late]));
  return (await Promise.all(results)).flat();
}

export class MetricsPage {
  #process: Registry | undefined;
  readonly #collect: () => Promise<readonly MetricSample[]>;

  /** `collect` queries every thread. */
  constructor(collect: () => Promise<readonly MetricSample[]>) {
    this.#collect = collect;
  }

  async render(): Promise<string> {
    if (this.#process === undefined) {
      // Monitoring the event loop wakes the process 100 times per second, so do not start until the first scrape.
      this.#process = new Registry();
      collectDefaultMetrics({ register: this.#process, prefix: 'parley_process_' });
    }
    const samples = [...(await this.#collect()), ...sampleThreadTime('main')];
    // Until the event loop has been sampled, its mean delay is undefined, and the library writes it as `Nan`.
    const process = (await this.#process.metrics()).replaceAll(/ Nan$/gm, ' 0');
    // Existing dashboards expect the standard names. We also keep the prefixed names, because they have already been
    // released.
    const standard = process.replaceAll('parley_process_', '');
    return `${standard}\n${process}\n${await formatSamples(samples)}`;
  }
}

/** Samples from several threads with the same name and labels are summed. */
export async function formatSamples(samples: readonly MetricSample[]): Promise<string> {
  const page = new Registry();
  const made = new Map<string, Gauge<string> | Counter<string>>();
  for (const sample of samples) {
    if (sample.kind === 'histogram') continue;
    const known = made.get(sample.name);
    const metric = known ?? createMetric(sample, page);
    if (known === undefined) made.set(sample.name, metric);
    metric.inc(sample.labels ?? {}, sample.value);
  }
  const histograms = samples.filter(({ kind }) => kind === 'histogram');
  return `${await page.metrics()}${formatHistograms(histograms)}`;
}

function createMetric(sample: MetricSample, page: Registry): Gauge<string> | Counter<string> {
  const shape = {
    name: sample.name,
    help: sample.help,
    labelNames: Object.keys(sample.labels ?? {}),
    registers: [page],
  };
  return sample.kind === 'counter' ? new Counter(shape) : new Gauge(shape);
}

/** Formats histograms manually, because the library only supports histograms built from individual observations. */
function formatHistograms(samples: readonly MetricSample[]): string {
  const families = new Map<
    string,
    { readonly help: string; readonly lines: Map<string, number> }
  >();
  for (const { name, help, value, labels = {} } of samples) {
    const family = name.replace(/_(bucket|count|sum)$/, '');
    const known = families.get(family) ?? { help, lines: new Map<string, number>() };
    families.set(family, known);
    // Labels are hard-coded strings, so they do not need escaping.
    const named = Object.entries(labels).map(([label, text]) => `${label}="${text}"`);
    const line = named.length === 0 ? name : `${name}{${named.join(',')}}`;
    known.lines.set(line, (known.lines.get(line) ?? 0) + value);
  }
  return [...families]
    .map(([family, { help, lines }]) => {
      const numbers = [...lines].map(([line, value]) => `${line} ${value}\n`);
      return `\n# HELP ${family} ${help}\n# TYPE ${family} histogram\n${numbers.join('')}`;
    })
    .join('');
}
