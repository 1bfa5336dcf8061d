/** Validates and updates a profile's title, time zone and status. */
import { badField } from '../../../../api/validation/field-errors.ts';
import { canonicalEmoji } from '../../../../core/portable/text/emoji-forms.ts';
import {
  STATUS_EMOJI_MAX,
  STATUS_EXPIRE_TIME_MAX,
  TIME_ZONE_PATTERN,
} from '../../../../core/rules/field-limits.ts';
import type { ProfileDetails, UserPatch } from '../contract.ts';
import type { AccountRow } from '../ports.ts';
import { checkName, checkStatusText } from '../text-rules.ts';

type StatusAndDetails = Pick<AccountRow, 'statusText' | 'details'>;

const STATUS_EMOJI = new RegExp('^(?:\\p{RGI_Emoji}|:[a-z0-9_\\-]{2,30}:)$', 'v');

/** An expired status stays in the row until the next update, so every reader calls this. */
export function dropExpiredStatus<T extends StatusAndDetails>(row: T, nowMs: number): T {
  if ((row.details.statusExpireTimeMs ?? Infinity) > nowMs) return row;
  return { ...row, statusText: '', details: omitStatus(row.details) };
}

export function omitStatus({
  statusEmoji: _emoji,
  statusExpireTimeMs: _expiry,
  ...others
}: ProfileDetails): ProfileDetails {
  return others;
}

export function patchDetails(
  stored: StatusAndDetails,
  patch: UserPatch,
  nowMs: number,
): StatusAndDetails {
  const row = dropExpiredStatus(stored, nowMs);
  const statusText =
    patch.statusText === undefined
      ? row.statusText
      : checkStatusText(patch.statusText ?? '', 'statusText');
  // A client that knows only the text must not inherit the previous status's emoji and expiry.
  const isTextAlone = patch.statusEmoji === undefined && patch.statusExpireTimeMs === undefined;
  const kept = isTextAlone && statusText !== row.statusText ? omitStatus(row.details) : row.details;
  const title = patch.title === undefined ? kept.title : checkName(patch.title ?? '', 'title');
  const timeZone = patch.timeZone === undefined ? kept.timeZone : checkTimeZone(patch.timeZone);
  const statusEmoji =
    patch.statusEmoji === undefined ? kept.statusEmoji : checkEmoji(patch.statusEmoji);
  const statusExpireTimeMs =
    patch.statusExpireTimeMs === undefined
      ? kept.statusExpireTimeMs
      : checkExpiry(patch.statusExpireTimeMs, nowMs);
  return {
    statusText,
    details: {
      ...(title ? { title } : {}),
      ...(timeZone ? { timeZone } : {}),
      ...(statusEmoji ? { statusEmoji } : {}),
      ...(statusExpireTimeMs && (statusText || statusEmoji) ? { statusExpireTimeMs } : {}),
    },
  };
}

export function isTimeZone(name: string): boolean {
  if (!TIME_ZONE_PATTERN.test(name)) return false;
  try {
    return new Intl.DateTimeFormat('en', { timeZone: name }).format(0) !== '';
  } catch {
    return false;
  }
}

function checkTimeZone(name: string | null): string {
  if (!name || isTimeZone(name)) return name ?? '';
  throw badField('timeZone', 'must be a time zone name such as Europe/Berlin');
}

function checkEmoji(text: string | null): string {
  if (!text) return '';
  const emoji = text.length > STATUS_EMOJI_MAX ? '' : canonicalEmoji(text);
  if (STATUS_EMOJI.test(emoji)) return emoji;
  throw badField('statusEmoji', 'must be one emoji, or a custom emoji such as :shipit:');
}

function checkExpiry(timeMs: number | null, nowMs: number): number {
  if (!timeMs || (timeMs > nowMs && timeMs <= STATUS_EXPIRE_TIME_MAX)) return timeMs ?? 0;
  throw badField('statusExpireTimeMs', 'must be a future time in milliseconds, or 0 for no expiry');
}
