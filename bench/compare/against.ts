/** `--against` and `--against-library`: compare this checkout's server with another server. */
import { withLaunch } from '../../tests/harness/checkout.ts';
import { startParleyContender } from './contenders.ts';
import { getWebSocketLibrary } from '../load/fleet.ts';
import { withLibrary, type Library } from '../load/libraries.ts';
import { computeRatios } from './medians.ts';
import type { BenchOptions, Report } from '../options.ts';
import type { SendLoadName } from '../scenarios/scenarios.ts';
import {
  compareSeries,
  countInvalid,
  measureInSlices,
  type Contender,
  type Series,
} from './slices.ts';
import { setUpTls } from '../load/tls.ts';

export interface AgainstOptions extends BenchOptions {
  readonly against?: string;
  readonly againstLibrary?: Library;
}

export async function compareInSlices(
  load: SendLoadName,
  options: AgainstOptions,
): Promise<Report> {
  const settings = options.tls ? setUpTls() : {};
  const libraries = new Map<string, string>();
  const start = async (name: string): Promise<Contender> => {
    const contender = await startParleyContender(name, load, options, settings);
    libraries.set(name, getWebSocketLibrary(contender.server));
    return contender;
  };
  const starting = [start('this'), withOtherSide(options, () => start('against'))];
  const [own, other] = (await measureInSlices(starting, options.turns)) as [Series, Series];
  return {
    webSocketLibrary: libraries.get('this'),
    ...own.total,
    against: { webSocketLibrary: libraries.get('against'), ...other.total },
    invalidRuns: countInvalid([own, other]),
    ratios: compareSeries(own, other),
  };
}

/** The sides take turns going first, so that the order favors neither. */
export async function compareWholeRuns(
  run: () => Promise<Report>,
  options: AgainstOptions,
  turn: number,
): Promise<Report> {
  const first = turn % 2 === 0 ? await run() : undefined;
  const against = await withOtherSide(options, run);
  const report = first ?? (await run());
  return { ...report, against, ratios: computeRatios(report, against) };
}

export function withOtherSide<T>(
  { against, againstLibrary }: AgainstOptions,
  run: () => Promise<T>,
): Promise<T> {
  return withLaunch(against === undefined ? {} : { root: against }, () =>
    withLibrary(againstLibrary, run),
  );
}
