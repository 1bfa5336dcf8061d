/** Explains why a change to a channel failed. */
import { strings } from '../i18n/strings.ts';
import { getMetadata, getReason } from '../text/reason-text.ts';
import { describeLimitOrReason } from '../text/limit-text.ts';

export function describeChannelError(
  error: unknown,
  nameTaken: string = strings.channelNameTaken,
): string {
  const reason = getReason(error);
  if (getMetadata(error)['rule'] === 'taken') return nameTaken;
  if (reason === 'QUOTA_EXCEEDED') return strings.tooManyDefaults;
  return reason === 'NOT_A_MEMBER' ? strings.channelBanned : describeLimitOrReason(error);
}
