/**
 * Permanently enables end-to-end encryption in an existing conversation. The change is a row in the log, so every send
 * either precedes that row and stays readable, or follows it and must be encrypted.
 */
import type { UpdateConversationCommand } from '../../core/command.ts';
import { ROLE } from '../../core/facts.ts';
import {
  appendFacts,
  committed,
  refusal,
  refused,
  unchanged,
  type Applying,
  type Refusal,
} from './applying.ts';
import type { Applied } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import { forbidsAsStranger, forbidsChange, staleVersion } from './group.ts';
import { membersMaxOf } from './sealed-rows.ts';

export function applyEnableEncryption(
  applying: Applying,
  command: UpdateConversationCommand,
): Applied {
  const { live, conversation, settings } = applying;
  // Older replicas ignore the flag and leave the state unchanged, so this replica must do the same.
  if (settings.featureLevel < FEATURE_LEVEL.hardening)
    return refused(applying, refusal('FEATURE_DISABLED', 'the server upgrade has not finished'));
  const forbidden = authorize(applying, command.caller) ?? staleVersion(applying, command);
  if (forbidden !== undefined) return refused(applying, forbidden);
  if (live.header.isSealed) return unchanged(applying);
  const unsuitable = checkMembers(applying);
  if (unsuitable !== undefined) return refused(applying, unsuitable);
  live.header.etag += 1;
  const facts = { is: 'update', fields: ['encryption'], name: '', closed: false } as const;
  const { row, sequence } = appendFacts(applying, command.caller, facts);
  live.encryptFrom(sequence);
  return { conversation, answer: committed(applying, sequence), row, resourceChanged: true };
}

/** Allows either member of a direct conversation, and the owners and admins of a group. */
function authorize(applying: Applying, caller: Uint8Array): Refusal | undefined {
  const stranger = forbidsAsStranger(applying, caller);
  if (stranger !== undefined) return stranger;
  const { header } = applying.live;
  if (!header.isDirect) return forbidsChange(applying, caller, false);
  if (header.isClosed) return refusal('CONVERSATION_CLOSED', 'the conversation is closed');
  return header.isBlocked ? refusal('BLOCKED', 'one of you has blocked the other') : undefined;
}

/** The gateway checks the members too, but a user can join between its check and this command. */
function checkMembers({ live, settings }: Applying): Refusal | undefined {
  if (live.header.isDirect) return undefined;
  const membersMax = membersMaxOf(settings, true);
  if (live.header.memberCount > membersMax)
    return refusal('GROUP_FULL', 'the group has too many members to be encrypted', { membersMax });
  for (let slot = 0; slot < live.header.slotCount; slot++) {
    live.aimMember(slot);
    if (live.member.isPresent && live.member.role === ROLE.guest)
      return refusal('ENCRYPTION_MISMATCH', 'guests have no encryption keys: remove them first');
  }
  return undefined;
}
