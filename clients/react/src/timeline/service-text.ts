import type { ServiceRow } from '@parley/sdk';
import { describeServiceRow } from '@parley/sdk/internal';
import { strings } from '../i18n/strings.ts';
import { formatTimer } from '../text/message-timer.ts';

export function formatServiceRow(
  row: ServiceRow,
  nameOf: (userId: string) => string,
  isChannel = false,
): string {
  return describeServiceRow(row, { strings, nameOf, formatTimer }, isChannel);
}
