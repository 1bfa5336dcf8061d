/** The overview's plots of messages, active users and latency. */
import { type ReactNode, useEffect, useState } from 'react';
import { getChosenLanguage, resolveLocale } from '../i18n/strings.ts';
import { useQuery } from './admin-client.ts';
import { adminStrings } from './admin-strings.ts';
import { BarChart } from './bar-chart.tsx';
import { ErrorMessage, Section } from './components.tsx';
import type { GetUsageResponse } from './contract.ts';

const SERIES = ['messages', 'activeUsers', 'latencyMs'] as const;
type Series = (typeof SERIES)[number];

const MINUTE_MS = 60_000;

export function Usage(): ReactNode {
  const [hours, setHours] = useState(24);
  const { answer, error, refetch } = useQuery('GetUsage', { hours });
  useEffect(() => {
    const timer = setInterval(() => document.hidden || refetch(), MINUTE_MS);
    return () => clearInterval(timer);
  }, [refetch]);
  return (
    <Section title={adminStrings.usage} note={adminStrings.usageGaps}>
      <div className="choice" role="radiogroup" aria-label={adminStrings.usagePeriod}>
        {Object.entries(adminStrings.usagePeriods).map(([value, text]) => (
          <label key={value}>
            <input
              type="radio"
              name="period"
              checked={hours === Number(value)}
              onChange={() => setHours(Number(value))}
            />
            <span>{text}</span>
          </label>
        ))}
      </div>
      <ErrorMessage text={error} onRetry={refetch} />
      <div className="admin-charts" aria-busy={(answer ?? error) === undefined}>
        {answer !== undefined && <Charts usage={answer} hours={hours} />}
      </div>
    </Section>
  );
}

function Charts({ usage, hours }: { usage: GetUsageResponse; hours: number }): ReactNode {
  const locale = resolveLocale(getChosenLanguage(), navigator.languages);
  const times = new Intl.DateTimeFormat(
    locale,
    hours > 24 ? { month: 'numeric', day: 'numeric', hour: 'numeric' } : { timeStyle: 'short' },
  );
  const format = (series: Series, value: number | undefined): string =>
    value === undefined
      ? '–'
      : value.toLocaleString(locale) + (series === 'latencyMs' ? ' ms' : '');
  const notes = {
    messages: adminStrings.messagesUnit(usage.stepMs / MINUTE_MS),
    activeUsers: adminStrings.usersUnit(Math.round(usage.activeWindowMs / MINUTE_MS)),
    latencyMs: adminStrings.latencyUnit,
  };
  const recorded = usage.points.filter(({ messages }) => messages !== undefined);
  return (
    <>
      {SERIES.map((series) => (
        <BarChart
          key={series}
          title={adminStrings.usageSeries[series]}
          note={notes[series]}
          format={(value) => format(series, value)}
          bars={usage.points.map((point) => ({
            label: times.format(point.timeMs),
            value: point[series],
            isGap: point[series === 'latencyMs' ? 'messages' : series] === undefined,
          }))}
        />
      ))}
      <details>
        <summary>{adminStrings.usageTable}</summary>
        <table>
          <thead>
            <tr>
              <th scope="col">{adminStrings.usageTime}</th>
              {SERIES.map((series) => (
                <th key={series} scope="col">
                  {adminStrings.usageSeries[series]}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {recorded.toReversed().map((point) => (
              <tr key={point.timeMs}>
                <th scope="row">{times.format(point.timeMs)}</th>
                {SERIES.map((series) => (
                  <td key={series}>{format(series, point[series])}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </details>
    </>
  );
}
