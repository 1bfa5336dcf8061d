/** Formats times with `Intl.DateTimeFormat`, because Hermes has no `Intl.RelativeTimeFormat`. */
export function formatTime(timeMs: number): string {
  return new Date(timeMs).toLocaleTimeString(undefined, { hour: 'numeric', minute: '2-digit' });
}

export function formatDay(timeMs: number): string {
  const [date, now] = [new Date(timeMs), new Date()];
  if (isSameDay(timeMs, now.getTime())) return 'Today';
  if (isSameDay(timeMs, new Date().setDate(now.getDate() - 1))) return 'Yesterday';
  const isThisYear = date.getFullYear() === now.getFullYear();
  return date.toLocaleDateString(undefined, {
    day: 'numeric',
    month: 'short',
    ...(isThisYear ? {} : { year: 'numeric' }),
  });
}

export function isSameDay(aMs: number, bMs: number): boolean {
  return new Date(aMs).toDateString() === new Date(bMs).toDateString();
}
