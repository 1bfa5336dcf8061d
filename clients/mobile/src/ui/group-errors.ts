/** Explains why a change to a group was rejected. */
import { ClientError, type Reason } from '@parley/sdk';
import { strings } from '../i18n/strings.ts';
import { describeError, describeReason } from './errors.ts';

export function describeRejection(
  reason: Reason,
  { limit, max = '', rule }: Readonly<Record<string, string>> = {},
): string {
  if (limit === 'spam-contacts' || limit === 'spam-members' || limit === 'spam-conversations')
    return `${strings.limits[limit](max)} ${strings.limits.advice}`;
  if (rule === 'taken') return strings.channelNameTaken;
  if (reason === 'NOT_A_MEMBER') return strings.channelBanned;
  return reason === 'BLOCKED' ? strings.bannedOrBlocked : describeReason(reason);
}

export function describeGroupError(error: unknown): string {
  return error instanceof ClientError
    ? describeRejection(error.reason, error.metadata)
    : describeError(error);
}
