/** Finds the recipient of a service's notification within the token's application. */
import type { ApplicationId } from '../../core/rules/application.ts';
import { ParleyError, fieldError } from '../../core/errors.ts';
import type { ApplicationDirectory } from '../accounts/applications/contract.ts';
import {
  checkExternalId,
  isAppUser,
  isInScope,
  parseParleyReference,
} from '../accounts/identity/app-users/app-user-rules.ts';
import type { AppUsers } from '../accounts/identity/app-users/app-users.ts';
import { parseUserId } from '../accounts/identity/new-ids.ts';
import type { NoticeRequest } from './contract.ts';

export interface RecipientLookup {
  readonly applications: Pick<ApplicationDirectory, 'find'>;
  readonly appUsers: Pick<AppUsers, 'find' | 'findAccounts'>;
}

export async function resolveRecipient(
  { user = '', userId }: Pick<NoticeRequest, 'user' | 'userId'>,
  applicationId: ApplicationId,
  { applications, appUsers }: RecipientLookup,
): Promise<string> {
  if (user !== '' && userId !== '')
    throw fieldError('user', 'user replaces userId: set only one of them');
  const id = user === '' ? parseUserId(userId, 'userId') : parseParleyReference(user);
  const [account] = await (id === undefined
    ? appUsers.find(applicationId, [checkExternalId(user, 'user')])
    : appUsers.findAccounts([id]));
  const application = await applications.find(applicationId);
  if (account && application && isInScope(application, account.userId, isAppUser(account)))
    return account.userId;
  throw new ParleyError('USER_UNKNOWN', 'there is no user with this id');
}
