/**
 * Exports spans over OTLP if the operator has configured a receiver with the standard OpenTelemetry variables
 * (docs/operate/monitoring.md). The SDK is loaded only in that case.
 */
import { readFileSync } from 'node:fs';
import type { Agent } from 'node:http';
import { diag, DiagLogLevel, trace } from '@opentelemetry/api';
import type * as Sdk from '@opentelemetry/sdk-trace';
import type { Logger } from '../../core/monitoring/observe.ts';
import { readProgramVersion } from '../../platform/system/version.ts';
import { getOutboundProxy } from '../../platform/outbound/proxy.ts';
import { decodeKeyFile } from '../../core/decode-text.ts';

type Environment = Readonly<Partial<Record<string, string>>>;

/** The sampling ratio for requests whose callers did not make a sampling decision. OpenTelemetry's default is to sample all of them. */
const SHARE = 0.01;
const FLUSH_MS = 1000;

/** Resolves to a function that flushes the remaining spans at shutdown. */
export async function startTelemetry(
  thread: string,
  log: Logger,
  env: Environment = process.env,
): Promise<() => Promise<void>> {
  if (!isTracingEnabled(env)) return () => Promise.resolve();
  const [sdk, { OTLPTraceExporter }, resources] = await Promise.all([
    import('@opentelemetry/sdk-trace'),
    import('@opentelemetry/exporter-trace-otlp-proto'),
    import('@opentelemetry/resources'),
  ]);
  diag.setLogger(createDiagLogger(log), {
    logLevel: DiagLogLevel.WARN,
    suppressOverrideMessage: true,
  });
  const provider = new sdk.TracerProvider({
    resource: resources
      .resourceFromAttributes({
        'service.name': 'parley',
        'service.version': readProgramVersion(),
        'thread.name': thread,
      })
      .merge(
        resources.detectResources({
          detectors: [resources.resourceAttributesEnvDetector, resources.serviceNameEnvDetector],
        }),
      ),
    sampler: createSampler(env, sdk),
    spanProcessors: [
      new sdk.BatchSpanProcessor({ exporter: new OTLPTraceExporter(await getProxyOptions(env)) }),
    ],
  });
  trace.setGlobalTracerProvider(provider);
  log.info('exporting spans over OTLP');
  return async () => {
    const late = new Promise<void>((done) => setTimeout(done, FLUSH_MS).unref());
    // An unavailable receiver must not delay shutdown.
    await Promise.race([provider.shutdown().catch(() => undefined), late]);
  };
}

/** A custom agent replaces the exporter's own, so it needs the certificates that the exporter would have read. */
async function getProxyOptions(
  env: Environment,
): Promise<{ httpAgentOptions?: (protocol: string) => Agent }> {
  if (getOutboundProxy() === undefined) return {};
  const { createProxyAgents } = await import('../../platform/outbound/proxy-agents.ts');
  const read = (name: string): Buffer | undefined => {
    const path = env[`OTEL_EXPORTER_OTLP_TRACES_${name}`] || env[`OTEL_EXPORTER_OTLP_${name}`];
    try {
      return path ? Buffer.from(decodeKeyFile(readFileSync(path))) : undefined;
    } catch {
      // The exporter logs a warning about this file.
      return undefined;
    }
  };
  const agents = createProxyAgents({
    ca: read('CERTIFICATE'),
    cert: read('CLIENT_CERTIFICATE'),
    key: read('CLIENT_KEY'),
  });
  if (agents === undefined) return {};
  return {
    httpAgentOptions: (protocol) => (protocol === 'http:' ? agents.httpAgent : agents.httpsAgent),
  };
}

function isTracingEnabled(env: Environment): boolean {
  const endpoint =
    env['OTEL_EXPORTER_OTLP_TRACES_ENDPOINT'] ?? env['OTEL_EXPORTER_OTLP_ENDPOINT'] ?? '';
  return (
    endpoint !== '' && env['OTEL_SDK_DISABLED'] !== 'true' && env['OTEL_TRACES_EXPORTER'] !== 'none'
  );
}

function createSampler(
  { OTEL_TRACES_SAMPLER: named = '', OTEL_TRACES_SAMPLER_ARG: given = '' }: Environment,
  sdk: typeof Sdk,
): Sdk.Sampler {
  const share = given === '' || Number.isNaN(Number(given)) ? 1 : Number(given);
  const root = named.replace('parentbased_', '');
  const own =
    root === 'always_on'
      ? new sdk.AlwaysOnSampler()
      : root === 'always_off'
        ? new sdk.AlwaysOffSampler()
        : new sdk.TraceIdRatioBasedSampler(root === 'traceidratio' ? share : SHARE);
  return named === root && named !== '' ? own : new sdk.ParentBasedSampler({ root: own });
}

/** Suppresses consecutive duplicates of an error, because an unavailable receiver would otherwise flood the log. */
function createDiagLogger(log: Logger): Parameters<typeof diag.setLogger>[0] {
  let last = '';
  const report = (message: string, ...more: unknown[]): void => {
    const cause = [message, ...more].join(' ').slice(0, 500);
    if (cause === last) return;
    last = cause;
    log.warn('cannot export spans', { cause });
  };
  const nothing = (): void => undefined;
  return { error: report, warn: report, info: nothing, debug: nothing, verbose: nothing };
}
