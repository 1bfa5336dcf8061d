/**
 * Rules for appending to end-to-end encrypted conversations. The log cannot read the content, but it tracks which row
 * last changed the keys and which row last changed the membership. Every encrypted send must reference the latest such
 * row. As a result, a message is never encrypted for a member who has left and never excludes a member who has joined,
 * and only one of two concurrent commits succeeds.
 */
import { SEND_FLAG, type SendView } from '../../core/commands/command.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { createRejection, type ApplyContext, type Rejection } from './apply-context.ts';
import { FEATURE_LEVEL } from './features.ts';
import type { ShardSettings } from './shard-settings.ts';
import { CHANNEL_MEMBERS_DEFAULT } from '../../core/rules/channel-rules.ts';

const SEALED_MEMBERS_MAX = 350;

/** Returns an error if a send to an existing conversation violates the encryption rules, or undefined if the send is allowed. */
export function checkEncryption(context: ApplyContext, send: SendView): Rejection | undefined {
  const { header } = context.live;
  const isSealed = send.bodyKind === BODY_KIND.sealed;
  if (isSealed && !supportsEncryption(context)) return featureDisabledError();
  if (!header.isSealed) return isSealed ? encryptionMismatchError() : undefined;
  if (!isSealed) return send.bodyKind === BODY_KIND.delete ? undefined : encryptionMismatchError();
  const { mlsEpoch, mlsCommit } = header;
  if (send.has(SEND_FLAG.mlsCommit))
    return send.target === mlsEpoch
      ? undefined
      : createRejection('MLS_EPOCH_CONFLICT', 'the keys or members have changed', { mlsEpoch });
  return send.target === mlsCommit && mlsCommit === mlsEpoch
    ? undefined
    : createRejection(
        'STALE_MLS_EPOCH',
        'the keys or members have changed since the message was encrypted',
        {
          mlsEpoch,
          mlsCommit,
        },
      );
}

/**
 * The same check for the first row of a direct conversation. If that row is an MLS commit, the conversation is created
 * as encrypted and stays that way permanently.
 */
export function checkFirstEncrypted(context: ApplyContext, send: SendView): Rejection | undefined {
  if (!supportsEncryption(context)) return featureDisabledError();
  return send.has(SEND_FLAG.mlsCommit) && send.target === 0 ? undefined : encryptionMismatchError();
}

/** Encrypted sends in a log from below this level were rejected, so their replay must be too. */
function supportsEncryption({ settings }: ApplyContext): boolean {
  return settings.featureLevel >= FEATURE_LEVEL.sealed;
}

export function encryptionMismatchError(): Rejection {
  return createRejection(
    'ENCRYPTION_MISMATCH',
    'this content does not match the encryption mode of the conversation',
  );
}

export function featureDisabledError(): Rejection {
  return createRejection('FEATURE_DISABLED', 'this type of content is disabled on this server');
}

/** Returns the maximum group size. A commit contains data for every member, so the maximum row size limits the size of encrypted groups. */
export function getMembersMax(
  { membersMax, channelMembersMax, featureLevel }: ShardSettings,
  { isSealed = false, isChannel = false }: { isSealed?: boolean; isChannel?: boolean | undefined },
): number {
  if (isChannel && featureLevel >= FEATURE_LEVEL.channelRules)
    return channelMembersMax ?? CHANNEL_MEMBERS_DEFAULT;
  return isSealed ? Math.min(SEALED_MEMBERS_MAX, membersMax) : membersMax;
}
