/** Runs test cases against transports, and always produces exactly one verdict for each combination. */
import type { AnyCase } from './case.ts';
import type { ClientTransport } from './transports/transport.ts';
import { withTimeout } from './connection.ts';
import {
  PrerequisiteError,
  FeatureDisabledError,
  UnsupportedTransportError,
} from './skip-errors.ts';
import { CaseFixture, type Server } from './case-fixture.ts';

/** `later`: the server does not have the feature. `none`: the case does not apply to the transport. */
export interface Verdict {
  readonly is: 'passed' | 'failed' | 'needs' | 'later' | 'none';
  /** Explains the verdict if the case did not pass. */
  readonly why: string;
  readonly ms: number;
}

export interface CaseResult {
  readonly case: AnyCase;
  /** Keyed by transport name. */
  readonly verdicts: Readonly<Record<string, Verdict>>;
}

/** Includes any time spent waiting on the server's rate limits. */
const CASE_MS_MAX = 180_000;
/** Most cases spend more time waiting than doing work, so many can run in parallel. */
const AT_ONCE = 16;

/** Runs each case on each of the selected transports. */
export async function runCases(
  server: Server,
  cases: readonly AnyCase[],
  selected: readonly ClientTransport[],
): Promise<CaseResult[]> {
  const verdicts = cases.map((): Record<string, Verdict> => ({}));
  const waiting = cases.flatMap((one, i) =>
    selected.map((transport) => async (): Promise<void> => {
      (verdicts[i] as Record<string, Verdict>)[transport.name] = await runCase(
        server,
        one,
        transport,
      );
    }),
  );
  const worker = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) await next();
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
  return cases.map((one, i) => ({ case: one, verdicts: verdicts[i] ?? {} }));
}

async function runCase(server: Server, one: AnyCase, transport: ClientTransport): Promise<Verdict> {
  if ('needs' in one) return { is: 'needs', why: one.needs, ms: 0 };
  if ('feature' in one) return checkFutureCase(server, one.feature);
  const began = performance.now();
  const fixture = new CaseFixture(server, transport);
  const verdict = await withTimeout(one.run(fixture), CASE_MS_MAX, 'the case').then(
    () => ({ is: 'passed', why: '' }) as const,
    errorToVerdict,
  );
  fixture.close();
  return { ...verdict, ms: Math.round(performance.now() - began) };
}

/** Every feature that a server offers must be tested. An untested feature means that this suite is too old for the server. */
function checkFutureCase({ meta }: Server, feature: string): Verdict {
  const offered = (meta['features'] ?? []) as readonly string[];
  if (!offered.includes(feature)) return { is: 'later', why: feature, ms: 0 };
  const why = `the server supports ${feature}, but no case tests it`;
  return { is: 'failed', why, ms: 0 };
}

function errorToVerdict(error: unknown): Pick<Verdict, 'is' | 'why'> {
  const why = error instanceof Error ? error.message : String(error);
  if (error instanceof PrerequisiteError) return { is: 'needs', why };
  if (error instanceof FeatureDisabledError) return { is: 'later', why };
  if (error instanceof UnsupportedTransportError) return { is: 'none', why };
  return { is: 'failed', why };
}
