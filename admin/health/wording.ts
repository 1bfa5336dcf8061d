/** Formats the values that appear in findings. */
const IDS_MAX = 16;

export function formatIdList(noun: string, ids: readonly number[]): string {
  const more = ids.length > IDS_MAX ? ` and ${ids.length - IDS_MAX} more` : '';
  return `${noun}${ids.length === 1 ? '' : 's'} ${ids.slice(0, IDS_MAX).join(', ')}${more}`;
}

export function formatCount(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

export function formatTime(timeMs: number): string {
  return `${new Date(timeMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
}
