/** The limits and validation of user groups. */
import { ParleyError } from '../../../core/errors.ts';
import { USERNAME_PATTERN } from '../../../core/rules/field-limits.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import { checkFields } from '../../../api/validation/field-rule.ts';
import { MENTIONS_MAX } from '../../../api/validation/limits.ts';
import { checkName } from '../../accounts/identity/text-rules.ts';
import type { UserGroupProfile } from './contract.ts';

export const GROUPS_MAX = 500;
/** A message can mention every member of the largest group. */
export const MEMBERS_MAX: number = MENTIONS_MAX;

const RESERVED_HANDLES: ReadonlySet<string> = new Set(['channel', 'here', 'all', 'everyone']);
/** Clients end a mention before trailing punctuation, so `@ops.` must mean `@ops`. */
const ENDS_WITH_PUNCTUATION = /[._-]$/;

/** Returns the profile as it is stored. */
export function checkProfile({ handle, name, ssoGroup }: UserGroupProfile): UserGroupProfile {
  if (!USERNAME_PATTERN.test(handle) || ENDS_WITH_PUNCTUATION.test(handle))
    throw badField(
      'handle',
      'must have 3 to 50 characters from a-z 0-9 . _ - and end with a letter or digit',
    );
  if (RESERVED_HANDLES.has(handle))
    throw badField('handle', 'is reserved for mentions of a whole conversation: choose another');
  // Active Directory's distinguished names are the longest values that providers send.
  checkFields({ ssoGroup }, { ssoGroup: { maxText: 500 } });
  return { handle, name: checkName(name, 'name'), ssoGroup: ssoGroup.trim() };
}

export function checkUserIds(lists: Readonly<Record<string, readonly string[]>>): void {
  for (const field of Object.keys(lists))
    checkFields(lists, { [field]: { id: 'usr', maxItems: MEMBERS_MAX } });
}

export function handleTakenError(): ParleyError {
  return new ParleyError(
    'USERNAME_TAKEN',
    'a user or another user group already has this name: choose another handle',
    { field: 'handle' },
  );
}

export function unknownGroupError(): ParleyError {
  return badField('userGroupId', 'does not name a user group: it may have been deleted');
}

export function groupFullError(): ParleyError {
  return new ParleyError(
    'QUOTA_EXCEEDED',
    `a user group can have at most ${MEMBERS_MAX} members: remove some first`,
  );
}
