/** Decides which new commands a leader rejects because of a quarantine. */
import { isZero } from '../../../core/bytes.ts';
import {
  COMMAND_KIND,
  commandCaller,
  commandKey,
  commandKind,
  isAccountCommand,
  QUARANTINE_ACTION,
} from '../../../core/commands/command.ts';
import { isSystemUser } from '../../../core/rules/system-user.ts';
import type { ConversationView } from '../../conversation/contract.ts';
import type { RejectionKind } from '../commands/rejections.ts';
import { decodeQuarantine } from './decisions.ts';
import { involves, type QuarantineTable } from './quarantine-table.ts';
import { getApplication } from '../../../core/rules/application.ts';

const ACCOUNT_COMMANDS_MAX = 10_000;

export function checkQuarantine(
  table: QuarantineTable,
  command: Uint8Array,
  nowMs: number,
): RejectionKind | undefined {
  const quarantine = table.get(commandKey(command));
  const release = decodeQuarantine(command);
  if (release !== undefined) {
    const isCurrent = release.failedIndex === quarantine?.failedIndex;
    return isCurrent && release.action !== QUARANTINE_ACTION.decide ? undefined : 'outdatedRelease';
  }
  if (table.isDiscarded(command, nowMs)) return 'discarded';
  if (quarantine === undefined) return undefined;
  if (!isAccountCommand(commandKind(command))) return 'quarantined';
  // A rejection would stall the courier for the shard's other users, so these commands are kept.
  return quarantine.commands.length < ACCOUNT_COMMANDS_MAX ? undefined : 'overloaded';
}

/** Whether the caller must not learn that the quarantined conversation exists. */
export function isStranger(
  table: QuarantineTable,
  header: Uint8Array,
  view: ConversationView | undefined,
): boolean {
  const caller = commandCaller(header);
  if (isZero(caller) || view?.getMembership(caller) !== undefined) return false;
  const needsNoMembership =
    isSystemUser(caller) ||
    commandKind(header) === COMMAND_KIND.acceptInvite ||
    view?.properties.channel === true;
  if (needsNoMembership) return view !== undefined && view.applicationId !== getApplication(caller);
  // A kept command may make the caller a member.
  const quarantine = table.get(commandKey(header));
  return quarantine !== undefined && !involves(quarantine, caller);
}
