import { truncate } from './portable/text/text-cleanup.ts';

/** Collapses text to a single line and truncates it. */
export function truncateLine(text: string, max: number): string {
  const line = text.replace(/\p{Cc}+/gu, ' ').trim();
  return truncate(line, max);
}
