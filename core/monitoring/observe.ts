/**
 * The logging and metrics interfaces for components. server/ creates the real implementations (pino, Prometheus).
 * Message content, tokens and passwords must never appear in either.
 */
export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields & { readonly cause?: string }): void;
  /** Returns a logger that adds these fields to every line. */
  with(fields: LogFields): Logger;
}

/** A no-op logger for tests and for callers that do not need a component's logs. */
export const NOOP_LOGGER: Logger = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
  with: () => NOOP_LOGGER,
};

/**
 * A metric that a component exports. Counters and gauges are plain numbers stored in the component and read on demand
 * (`/metrics` queries each thread). Names have the form `parley_<module>_<thing>_<unit>`.
 */
export interface MetricSample {
  readonly name: string;
  /** `histogram` means that the sample is one of the values of a histogram (histogram.ts). */
  readonly kind: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  readonly value: number;
  readonly labels?: Readonly<Record<string, string>>;
}

export function gauge(name: string, help: string, value: number): MetricSample {
  return { name, kind: 'gauge', help, value };
}

export function counter(name: string, help: string, value: number): MetricSample {
  return { name, kind: 'counter', help, value };
}

export interface Metered {
  metrics(): readonly MetricSample[];
}
