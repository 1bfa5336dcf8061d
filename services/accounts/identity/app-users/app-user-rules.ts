/** The format of external IDs, and the restriction on accounts that have one. */
import { BUILT_IN_NAME, getApplicationOfId } from '../../../../core/rules/application.ts';
import { ParleyError, fieldError } from '../../../../core/errors.ts';
import { APP_ROLE_PATTERN, KEY_LENGTH_MAX } from '../../../../core/rules/field-limits.ts';
import { decodeId, type UserId } from '../../../../core/ids.ts';
import { DEFAULT_ROLE } from '../../../../core/rules/permissions.ts';
import { countCodePoints } from '../../../../core/portable/text/text-cleanup.ts';
import type { Application } from '../../applications/contract.ts';
import { parseUserId } from '../new-ids.ts';
import type { AccountRow } from '../ports.ts';
import type { AppUser } from './app-user-store.ts';

export type ApplicationScope = Pick<Application, 'id' | 'isConfined' | 'staff'>;

/** Returns the ID in `parley:usr_…`, or undefined for any other text. */
export function parseParleyReference(text: string): UserId | undefined {
  const [, id = ''] = /^parley:(usr_\w+)$/.exec(text) ?? [];
  return decodeId('usr', id) === undefined ? undefined : parseUserId(id, 'user');
}

export interface AppReference {
  readonly application: string;
  readonly externalId: string;
}

/** Parses `app/NAME:ID` and `app:ID`, the forms that admin commands accept. A username cannot contain a colon. */
export function parseAppReference(text: string): AppReference | undefined {
  const [, application = BUILT_IN_NAME, externalId] =
    /^app(?:\/([\w.-]+))?:(.*)$/s.exec(text) ?? [];
  return externalId === undefined ? undefined : { application, externalId };
}

export function checkAppRole(role: string): string {
  if (APP_ROLE_PATTERN.test(role)) return role;
  throw badField(
    'role',
    'must have 1 to 64 characters from a-z, 0-9, _ and -, and start with a letter or digit',
  );
}

export function checkExternalId(id: string, field: string): string {
  if (id === '') throw badField(field, `must have 1 to ${KEY_LENGTH_MAX} characters`);
  if (parseParleyReference(id) !== undefined)
    throw badField(field, 'has the reserved form parley:usr_…: use your own ID for the user');
  return checkExternalName(id, field);
}

/** Codecs replace invalid Unicode with U+FFFD, so accepting that character could merge two different users. */
export function checkExternalName(name: string, field: string): string {
  if (countCodePoints(name) > KEY_LENGTH_MAX)
    throw badField(field, `must have at most ${KEY_LENGTH_MAX} characters`);
  if (/[\p{Surrogate}\ufffd]/u.test(name))
    throw badField(field, 'has a lone surrogate or U+FFFD: send valid Unicode');
  return name;
}

export function isAppUser(account: AccountRow | undefined): account is AppUser {
  return account?.external !== undefined;
}

export function getAppRole({ external }: AppUser): string {
  return external.role ?? DEFAULT_ROLE;
}

/** Whether the application's backend and users can know that this user exists. */
export function isInScope(
  application: ApplicationScope,
  userId: UserId,
  hasExternalId: boolean,
): boolean {
  if (!hasExternalId && application.staff.includes(userId)) return true;
  return (
    getApplicationOfId(userId) === application.id && (hasExternalId || !application.isConfined)
  );
}

/** The application decides who its users are and when their access ends. `action` completes "it cannot …". */
export function rejectAppUser(account: AccountRow | undefined, action: string): void {
  if (!isAppUser(account)) return;
  const message = `an application manages this account, so it cannot ${action}: use the application or a regular account`;
  throw new ParleyError('SCOPE_REQUIRED', message);
}

function badField(field: string, problem: string): ParleyError {
  return fieldError(field, `${field} ${problem}`);
}
