/**
 * Output helpers for operator commands. Machine-readable output goes to stdout, and human-readable messages go to
 * stderr. Names and devices are user input, so they are escaped and cannot move the cursor, break a line or change the
 * direction of adjacent text.
 */
import { formatSize } from './amounts.ts';

/**
 * Matches control characters, line separators, lone surrogates, and format characters other than the joiners that some
 * writing systems need.
 */
const NOT_SHOWN = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}]|(?![\u200c\u200d])\p{Cf}/gu;
/** Matches emoji and East Asian wide characters, which take two columns. */
const WIDE =
  /^(?![\uff61-\uffdc])[\p{Emoji_Presentation}\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}\u3000-\u303e\uff01-\uff60]/u;
/** The minimum width of the text column, even in a narrow terminal. Anything narrower would not be useful. */
const TEXT_COLUMNS_MIN = 20;
const GAP = '  ';

export function printOutput(text: string): void {
  process.stdout.write(`${text}\n`);
}

export function printMessage(text: string): void {
  process.stderr.write(`${text.split('\n').map(escapeControls).join('\n')}\n`);
}

/** Returns the text on one line, with terminal control characters escaped. */
export function escapeControls(text: string): string {
  return text.replace(NOT_SHOWN, (character) => `\\u{${character.codePointAt(0)?.toString(16)}}`);
}

/** Returns one line of JSON that is also safe to show in a terminal. Unset times are omitted. */
export function formatJson(value: unknown): string {
  const text = JSON.stringify(value, (key, item: unknown) =>
    key.endsWith('TimeMs') && item === 0 ? undefined : item,
  );
  return text.replace(NOT_SHOWN, (character) =>
    character
      .split('')
      .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
      .join(''),
  );
}

/**
 * Formats a table with column headers. User-supplied text goes in the last column, so that it cannot misalign the other
 * columns. In a terminal, that text is truncated to fit so that rows never wrap.
 */
export function formatTable(
  titles: readonly string[],
  rows: readonly (readonly string[])[],
  terminalColumns: number = process.stdout.columns ?? Infinity,
): string {
  const all = [titles, ...rows].map((row) => row.map(escapeControls));
  const widths = titles.map((_, i) => Math.max(...all.map((row) => row[i]?.length ?? 0)));
  const before = widths.slice(0, -1).reduce((sum, width) => sum + width + GAP.length, 0);
  const textColumns = Math.max(TEXT_COLUMNS_MIN, terminalColumns - before);
  return all
    .map((row) => {
      const cells = row.slice(0, -1).map((cell, i) => cell.padEnd(widths[i] ?? 0));
      return [...cells, truncateToWidth(row.at(-1) ?? '', textColumns)].join(GAP).trimEnd();
    })
    .join('\n');
}

export function printTable(titles: readonly string[], rows: readonly (readonly string[])[]): void {
  printOutput(formatTable(titles, rows));
}

function truncateToWidth(text: string, columns: number): string {
  let used = 0;
  let kept = '';
  for (const { segment } of new Intl.Segmenter().segment(text)) {
    used += WIDE.test(segment) ? 2 : 1;
    if (used > columns) return `${kept}…`;
    // Reserve the last column for the truncation marker.
    if (used < columns) kept += segment;
  }
  return text;
}

export function formatDate(timeMs: number): string {
  return new Date(timeMs).toISOString().slice(0, 10);
}

/** Formats the time in UTC. The column headers state the time zone. */
export function formatMinute(timeMs: number): string {
  return timeMs === 0 ? 'never' : new Date(timeMs).toISOString().slice(0, 16).replace('T', ' ');
}

/** Like `formatMinute`, but with seconds, for closely spaced events. */
export function formatSecond(timeMs: number): string {
  return new Date(timeMs).toISOString().slice(0, 19).replace('T', ' ');
}

/** Includes the time zone, because this format is used outside of tables. */
export function formatUtcTime(timeMs: number): string {
  return timeMs === 0 ? 'never' : `${formatMinute(timeMs)} UTC`;
}

export function pluralize(count: number, one: string): string {
  return `${count} ${one}${count === 1 ? '' : 's'}`;
}

export function formatStorage({
  storageUsedBytes = 0,
  storageBytesMax,
}: {
  readonly storageUsedBytes?: number | undefined;
  readonly storageBytesMax: number;
}): string {
  const limit = storageBytesMax === 0 ? '' : ` of ${formatSize(storageBytesMax)}`;
  return `${formatSize(storageUsedBytes)}${limit} used`;
}

/** Formats a duration in the most readable unit. */
export function formatDuration(ms: number): string {
  const whole = Math.max(0, ms);
  if (whole < 1000) return `${whole} ms`;
  if (whole < 120_000) return `${(whole / 1000).toFixed(1)} s`;
  return whole < 7_200_000
    ? `${Math.round(whole / 60_000)} min`
    : `${Math.round(whole / 3_600_000)} h`;
}
