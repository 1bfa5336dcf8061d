/** Rejects a member's change to a property that the application's backend has locked. */
import type {
  ConversationProperties,
  GroupChange,
  UpdateConversationCommand,
} from '../../core/commands/command.ts';
import { listLocked, LOCK_BIT, type MemberProperty } from '../../core/rules/property-locks.ts';
import { createRejection, type ApplyContext, type Rejection } from './apply-context.ts';

type UpdateField = Exclude<
  keyof UpdateConversationCommand | keyof ConversationProperties,
  keyof GroupChange | 'properties' | 'peer' | 'isDefault'
>;

/** The compiler requires a lock for every field that an update can carry. */
const LOCK_BY_FIELD: Readonly<Record<string, number>> = {
  ...LOCK_BIT,
  encrypt: LOCK_BIT.encryption,
  membersCanPin: LOCK_BIT.settings,
  membersCanSetTopic: LOCK_BIT.settings,
} satisfies Record<UpdateField, number>;

export function checkUpdateLocks(
  context: ApplyContext,
  command: UpdateConversationCommand,
): Rejection | undefined {
  if (!context.live.isCreated) return undefined;
  const fields = Object.keys({ ...command, ...command.properties });
  const changed = fields.reduce((mask, field) => mask | (LOCK_BY_FIELD[field] ?? 0), 0);
  const [property] = listLocked(changed & context.live.header.locks);
  return property && checkLock(context, command.caller, property);
}

/** Locks apply only to current members, and so not to the backend or the operator. */
export function checkLock(
  { live }: ApplyContext,
  caller: Uint8Array,
  property: MemberProperty,
): Rejection | undefined {
  const isLocked = (live.header.locks & LOCK_BIT[property]) !== 0;
  if (!isLocked || !live.seekUser(caller) || !live.member.isPresent) return undefined;
  const message = `the application has locked ${property}: only its backend can change or unlock it`;
  return createRejection('ROLE_REQUIRED', message, { locked: property });
}
