/** Dividers between the rows of a timeline. */
import type { HoleRow, Timeline } from '@parley/sdk';
import { type ReactNode, useEffect, useState } from 'react';
import { useLayout } from '../ui/layout.ts';
import { useTimes } from '../text/use-times.tsx';
import { strings } from '../i18n/strings.ts';
import type { FeedItemProps } from './message-row.tsx';
import { useDelay } from '../ui/use-delay.ts';

export function DayDivider({ timeMs }: { timeMs: number }): ReactNode {
  return (
    <div className="mark mark-day">
      <span>{useTimes().formatDay(timeMs)}</span>
    </div>
  );
}

/** Like the divider's position, the count is fixed when the conversation is opened. */
export function UnreadDivider({ count }: { count: number }): ReactNode {
  return (
    <div className="mark mark-new">
      <span>{useLayout() === 'workspace' ? strings.newMark : strings.newMessages(count)}</span>
    </div>
  );
}

export function UnsentDivider({ count }: { count: number }): ReactNode {
  return (
    <div className="mark mark-unsent" data-unsent={count}>
      <span>{strings.notSentYet(count)}</span>
    </div>
  );
}

export function PlaintextDivider(): ReactNode {
  return (
    <div className="mark mark-day">
      <span>{strings.plaintextAbove}</span>
    </div>
  );
}

/** A visible hole normally fills by itself within this time. */
const HOLE_BUTTON_AFTER_MS = 2_000;

interface HoleProps extends FeedItemProps {
  readonly row: HoleRow;
  readonly timeline: Timeline;
}

/** A placeholder for rows that are not on this device. Sequence numbers are contiguous, so we know how many rows are missing. */
export function HolePlaceholder({ row, timeline, isActive, setSize }: HoleProps): ReactNode {
  const [isLoading, setLoading] = useState(false);
  const isLate = useDelay(HOLE_BUTTON_AFTER_MS);
  const count = row.before - row.after - 1;
  useEffect(() => setLoading(false), [row]);
  const load = (): void => {
    setLoading(true);
    void timeline.moveTo({ sequence: row.before - 1 }).finally(() => setLoading(false));
  };
  return (
    <article
      className="mark hole"
      data-key={row.key}
      tabIndex={isActive ? 0 : -1}
      aria-label={strings.notLoaded(count)}
      aria-posinset={row.after + 1}
      aria-setsize={setSize}
    >
      <button
        type="button"
        tabIndex={-1}
        style={isLate ? undefined : { visibility: 'hidden' }}
        onClick={load}
      >
        {isLoading ? strings.loading : strings.showEarlier(count)}
      </button>
    </article>
  );
}
