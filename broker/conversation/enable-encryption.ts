/**
 * Permanently enables end-to-end encryption in an existing conversation. The change is recorded as a row in the log, so
 * every message either comes before that row and stays readable, or comes after it and must be encrypted.
 */
import type { UpdateConversationCommand } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { isSystemUser } from '../../core/rules/system-user.ts';
import {
  appendFacts,
  commitResult,
  createRejection,
  reject,
  noopResult,
  type ApplyContext,
  type Rejection,
} from './apply-context.ts';
import type { ApplyResult } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import { checkMembership, authorizeChange, checkVersion } from './group.ts';
import { getMembersMax } from './encrypted-rows.ts';
import { checkWritable } from './properties.ts';
import { checkMute } from './restrictions.ts';

export function applyEnableEncryption(
  context: ApplyContext,
  command: UpdateConversationCommand,
): ApplyResult {
  const { live, conversation, settings } = context;
  // In a log from below this level, the command left the state unchanged, so its replay must too.
  if (settings.featureLevel < FEATURE_LEVEL.hardening)
    return reject(
      context,
      createRejection('FEATURE_DISABLED', 'the server upgrade has not finished'),
    );
  const forbidden = authorize(context, command.caller) ?? checkVersion(context, command);
  if (forbidden !== undefined) return reject(context, forbidden);
  if (live.header.isSealed) return noopResult(context);
  const unsuitable = checkEncryptableMembers(context);
  if (unsuitable !== undefined) return reject(context, unsuitable);
  live.header.etag += 1;
  const facts = { is: 'update', fields: ['encryption'], name: '', closed: false } as const;
  const { row, sequence } = appendFacts(context, command.caller, facts);
  live.encryptFrom(sequence);
  return { conversation, answer: commitResult(context, sequence), row, resourceChanged: true };
}

/** Allows any member of a direct conversation or group DM, and the owners and admins of a group. */
function authorize(context: ApplyContext, caller: Uint8Array): Rejection | undefined {
  const stranger = checkMembership(context, caller);
  if (stranger !== undefined) return stranger;
  const { header } = context.live;
  // Encryption is permanent, and would stop the backend from sending to, moderating and adding to its own group.
  if (isSystemUser(header.creator))
    return createRejection(
      'ROLE_REQUIRED',
      'an application manages this conversation, so it cannot be encrypted',
    );
  if (header.isChannel)
    return createRejection(
      'ENCRYPTION_MISMATCH',
      'a channel cannot be encrypted: make it private first',
    );
  if (!header.isDirect && !header.isGroupDm)
    return authorizeChange(context, caller, false) ?? checkWritable(header);
  if (header.isClosed) return createRejection('CONVERSATION_CLOSED', 'the conversation is closed');
  return header.isBlocked
    ? createRejection('BLOCKED', 'one of you has blocked the other')
    : checkMute(context);
}

/** The gateway also checks the members, but a user could join between that check and this command. */
export function checkEncryptableMembers({ live, settings }: ApplyContext): Rejection | undefined {
  if (live.header.isDirect) return undefined;
  const membersMax = getMembersMax(settings, { isSealed: true });
  if (live.header.memberCount > membersMax)
    return createRejection(
      'GROUP_FULL',
      `an encrypted group can have at most ${membersMax} members: remove some first`,
      {
        membersMax,
      },
    );
  for (let slot = 0; slot < live.header.slotCount; slot++) {
    live.seekMember(slot);
    if (live.member.isPresent && live.member.role === ROLE.guest)
      return createRejection(
        'ENCRYPTION_MISMATCH',
        'guests have no encryption keys: remove them first',
      );
  }
  return undefined;
}
