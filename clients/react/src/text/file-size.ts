import { formatBytes } from '@parley/sdk/internal';
import { isolate } from '@parley/sdk/portable/i18n/catalog';
import { getLanguage, strings } from '../i18n/strings.ts';

/** Keeps the number and its unit in order in right-to-left text. */
export function formatSize(bytes: number): string {
  return isolate(formatBytes(bytes, strings.sizeUnits), getLanguage());
}
