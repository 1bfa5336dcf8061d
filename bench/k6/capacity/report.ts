/** The text, JSON and HTML reports of a ramp over online users. */
import { drawChart, type Series } from '../report/chart.ts';
import { formatMs, formatNumber, type Table } from '../report/content.ts';
import { renderCards, renderPage, renderParagraphs, renderTable } from '../report/page.ts';
import { formatTable } from '../report/text.ts';
import { readText } from '../run/environment.ts';
import type { Step, Verdict } from './verdict.ts';

const OUTCOMES = {
  passed: 'pass',
  failed: 'FAIL',
  generator: 'k6 limit',
  incomplete: 'incomplete',
};
const LIMITS = { passed: 'steps', failed: 'server', generator: 'generator', incomplete: 'unknown' };

/** Returns the outputs of `handleSummary`. */
export function formatReports(
  verdict: Verdict,
  closingLines: readonly string[],
): Record<string, string> {
  const path = readText('REPORT', 'k6-capacity.html');
  const paragraphs = [
    `${describeCapacity(verdict)}\n${describeRun(verdict)}`,
    ...verdict.problems,
    ...describeLimit(verdict),
    formatTable(tabulateSteps(verdict)),
    [`HTML report: ${path}`, ...closingLines].join('\n'),
  ];
  return {
    stderr: `\n${paragraphs.join('\n\n')}\n\n`,
    stdout: formatJson(verdict),
    [path]: formatHtml(verdict),
  };
}

function describeCapacity({ best, next }: Verdict): string {
  if (best === undefined) return 'No step passed';
  const bound = next?.outcome === 'failed' ? '' : 'at least ';
  return `Capacity: ${bound}${formatNumber(best.users)} online users`;
}

function describeRun({ settings, urls }: Verdict): string {
  const { WORKLOAD, PUSH_URL, PARTS, MINUTES, MINUTE_SECONDS } = settings;
  return [
    urls.length > 1 ? `${urls.length} URLs` : urls[0],
    `${WORKLOAD === 'chat' ? 'Chat' : 'Messenger'} workload${PUSH_URL === 'set' ? '' : ' without push'}`,
    `${MINUTES} × ${MINUTE_SECONDS} s per step`,
    ...(PARTS > 1 ? [`${PARTS} parts`] : []),
  ].join(' · ');
}

function describeLimit({ steps, best, next }: Verdict): string[] {
  const describeStep = (lead: string, { users, reasons }: Step): string =>
    `${lead} ${formatNumber(users)} users. ${reasons.join(' ')}`;
  const leads = {
    passed: '',
    failed: 'The server was the limit at',
    generator: 'The load generator, not the server, was the limit at',
    incomplete: 'There is no result for',
  };
  return [
    next === undefined
      ? 'The largest step passed. Add larger steps to USERS to find the limit.'
      : describeStep(leads[next.outcome], next),
    ...(best === undefined && next?.outcome === 'failed'
      ? ['Repeat the run with smaller steps.']
      : []),
    ...steps
      .filter(({ users, outcome }) => outcome !== 'passed' && users < (best?.users ?? 0))
      .map((step) => describeStep('Repeat the run, because a smaller step did not pass:', step)),
  ];
}

function tabulateSteps({ steps }: Verdict): Table {
  const rows = steps.map((step) => [
    formatNumber(step.users),
    formatRate(step.messagesPerSecond),
    ...[step.p50Ms, step.worstP99Ms, step.generatorLagMs].map(formatBound),
    step.worstP99Ms === undefined ? '–' : formatNumber(step.counts.lost ?? 0),
    OUTCOMES[step.outcome],
  ]);
  return [['Users', 'Messages/s', 'P50', 'Worst P99', 'k6 delay', 'Lost', 'Result'], ...rows];
}

function formatRate(perSecond: number | undefined): string {
  if (perSecond === undefined) return '–';
  return perSecond < 10 ? perSecond.toFixed(1) : formatNumber(perSecond);
}

/** Rounds up, so that a value above the limit never appears to meet it. */
function formatBound(ms: number | undefined): string {
  return formatMs(ms && Math.ceil(ms));
}

function formatJson({ settings, best, next, steps, problems }: Verdict): string {
  const line = {
    scenario: 'k6 capacity',
    workload: settings.WORKLOAD,
    users: best?.users ?? 0,
    limitedBy: LIMITS[next?.outcome ?? 'passed'],
    problems,
    steps,
  };
  return `${JSON.stringify(line)}\n`;
}

function formatHtml(verdict: Verdict): string {
  const { steps, best, problems } = verdict;
  const styles = { passed: 'passed', failed: 'failed', generator: '', incomplete: '' };
  return renderPage({
    name: 'capacity',
    verdict: describeCapacity(verdict).replace(/^Capacity: (at)?/, (_, at?: string) =>
      at ? 'At' : '',
    ),
    isPassed:
      best !== undefined &&
      steps.every(({ users, outcome }) => users > best.users || outcome === 'passed'),
    description: describeRun(verdict),
    sections: [
      renderParagraphs(problems, 'problems'),
      renderParagraphs(describeLimit(verdict), 'saturation'),
      best === undefined
        ? ''
        : renderCards([
            ['Online users', formatNumber(best.users)],
            ['Messages per second', formatRate(best.messagesPerSecond)],
            ['Delivery P50', formatBound(best.p50Ms)],
            ['P99 of the worst minute', formatBound(best.worstP99Ms)],
          ]),
      renderChart(verdict),
      renderTable(
        'Steps',
        tabulateSteps(verdict),
        (i) => styles[steps[i]?.outcome ?? 'incomplete'],
      ),
    ],
    footer: `A step passes if every minute has a P99 within ${formatMs(verdict.settings.DELIVERY_P99_MS)}, every user stays connected and nothing is lost.`,
  });
}

function renderChart({ settings, steps, best }: Verdict): string {
  const toPoints = (getY: (step: Step) => number | undefined): Series['points'] =>
    steps.flatMap((step) => {
      const y = getY(step);
      return y === undefined || step.outcome === 'incomplete'
        ? []
        : [{ x: step.users, y: Math.ceil(y) }];
    });
  return drawChart({
    title: 'Delivery latency by online users',
    xLabel: 'Online users',
    yLabel: 'Milliseconds, log scale',
    isLogarithmic: true,
    series: [
      {
        label: 'P99 of the worst minute',
        style: 'ack',
        points: toPoints((step) => step.worstP99Ms),
      },
      { label: 'P50', style: 'median', points: toPoints((step) => step.p50Ms) },
      { label: 'k6 delay', style: 'delivery', points: toPoints((step) => step.generatorLagMs) },
    ],
    marker: best && { x: best.users, label: 'Largest passing step' },
    limit: { y: settings.DELIVERY_P99_MS, label: `${formatMs(settings.DELIVERY_P99_MS)} limit` },
  });
}
