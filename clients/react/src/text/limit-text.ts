/** Explains a rejection by a mute, spam protection, a channel restriction or an upload limit. */
import { strings } from '../i18n/strings.ts';
import { getFormatLocale } from './format-locale.ts';
import { describeError, getMetadata, getReason } from './reason-text.ts';
import { createTimeFormatter } from './times.ts';
import { formatSize } from './file-size.ts';

const MINUTE_MS = 60_000;

/** Returns undefined for any other error. */
export function describeLimit(error: unknown): string | undefined {
  const { limit, max = '', days, retryTimeMs, mutedUntilMs } = getMetadata(error);
  if (Number(mutedUntilMs) > 0) return strings.mutedByModerator(formatTime(Number(mutedUntilMs)));
  const limits = strings.limits;
  if (limit === 'channel-creators') return days ? limits.newCreator(days) : limits.adminsCreate;
  if (limit === 'channel-mentions') return days ? limits.newMention(days) : limits.adminsMention;
  if (limit !== 'spam-contacts' && limit !== 'spam-members' && limit !== 'spam-conversations')
    return describeUploadLimit(error);
  // The time is shown without seconds, so it is rounded up.
  const retryMs = Math.ceil(Number(retryTimeMs) / MINUTE_MS) * MINUTE_MS;
  const advice = retryMs ? limits.retry(formatTime(retryMs)) : limits.chooseFewer;
  return `${limits[limit](max)} ${advice}`;
}

/** Use this for any request that can create a conversation, add a member, upload a file or reach a bot. */
export function describeLimitOrReason(error: unknown): string {
  return describeLimit(error) ?? describeError(error);
}

function formatTime(timeMs: number): string {
  return createTimeFormatter(Date.now(), getFormatLocale()).formatDateTime(timeMs);
}

function describeUploadLimit(error: unknown): string | undefined {
  const { limit, max, field } = getMetadata(error);
  const reason = getReason(error);
  const limits = strings.limits;
  if (reason === 'QUOTA_EXCEEDED' && limit === 'disk') return limits.disk;
  if (max === undefined) return undefined;
  const size = formatSize(Number(max));
  if (reason === 'PAYLOAD_TOO_LARGE' && field === 'sizeBytes') return limits.fileSize(size);
  if (reason !== 'QUOTA_EXCEEDED') return undefined;
  if (limit === 'server' || limit === 'application') return limits[limit](size);
  // Only shared storage has a `limit`.
  return limit === undefined ? limits.account(size) : undefined;
}
