/** Formats the times and errors of scheduled items. */
import type { ScheduledItem } from '@parley/sdk';
import { strings } from '../i18n/strings.ts';
import { getFormatLocale } from '../text/format-locale.ts';
import { describeReason } from '../text/reason-text.ts';

export function formatDueTime(timeMs: number): string {
  return new Date(timeMs).toLocaleString(getFormatLocale(), {
    weekday: 'short',
    month: 'short',
    day: 'numeric',
    hour: 'numeric',
    minute: '2-digit',
  });
}

export function describeScheduleError(reason: string | undefined): string {
  return strings.schedule.errors[reason ?? ''] ?? describeReason(reason);
}

export function describeFailure({ failureReason, failureText }: ScheduledItem): string {
  // The outcome is unknown, so the text must not claim that the message was not sent.
  if (failureReason === 'TOO_OLD') return describeScheduleError(failureReason);
  // A send hook supplies its own explanation.
  return strings.schedule.notSent(
    (failureReason === 'MESSAGE_REFUSED' && failureText) || describeScheduleError(failureReason),
  );
}
