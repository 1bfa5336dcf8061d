/** Reads a page of `ListUsers`. Users are ordered by Parley's ID, which never changes, so paging is stable. */
import { badField } from '../../../api/validation/field-errors.ts';
import type { ApplicationId } from '../../../core/rules/application.ts';
import { parseCustomFilter } from '../../../core/rules/custom-filter.ts';
import { encodeId, ID_BYTES, parseId, type UserId } from '../../../core/ids.ts';
import { splitQuery } from '../../../core/portable/search/name-search.ts';
import {
  decodePageToken,
  encodePageToken,
  type TokenScope,
} from '../../../core/paging/page-token.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { ListUsersRequest } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { checkAppRole } from '../../accounts/identity/app-users/app-user-rules.ts';
import type { AppUser } from '../../accounts/identity/app-users/app-user-store.ts';
import type { AppUsers } from '../../accounts/identity/app-users/app-users.ts';
import {
  listFilterTerms,
  matchesFilter,
  type UserFilter,
} from '../../accounts/identity/app-users/user-filter.ts';
import { parseUserId } from '../../accounts/identity/new-ids.ts';
import { checkName } from '../../accounts/identity/text-rules.ts';

const PAGE_DEFAULT = 50;
const PAGE_MAX = 200;
/** Each candidate must be decrypted, so one call checks at most this many. */
const CANDIDATES_MAX = 5_000;

export async function readUserPage(
  appUsers: Pick<AppUsers, 'listCandidates'>,
  application: ApplicationId,
  request: Plain<ListUsersRequest>,
): Promise<{ readonly users: readonly AppUser[]; readonly nextPageToken: string }> {
  const filter = parseFilter(request);
  const terms = listFilterTerms(filter);
  const scope = ['users', application, filter.name, filter.role, ...filter.customTerms];
  const size = request.pageSize > 0 ? Math.min(request.pageSize, PAGE_MAX) : PAGE_DEFAULT;
  const users: AppUser[] = [];
  let after = decodePosition(request.pageToken, scope);
  let checked = 0;
  for (let limit = size + 1; ; limit = PAGE_MAX) {
    const candidates = await appUsers.listCandidates(application, { after, limit, terms });
    for (const user of candidates) {
      if (after !== undefined && (users.length === size || checked === CANDIDATES_MAX))
        return { users, nextPageToken: encodePageToken(scope, parseId('usr', after, 'userId')) };
      if (matchesFilter(user, filter)) users.push(user);
      after = user.userId;
      checked++;
    }
    if (candidates.length < limit) return { users, nextPageToken: '' };
  }
}

function parseFilter(request: Plain<ListUsersRequest>): UserFilter {
  const name = checkName(request.name, 'name');
  if (request.name !== '' && splitQuery(name).length === 0)
    throw badField('name', 'has no letters or digits: omit it to list every user');
  const role = request.role === '' ? '' : checkAppRole(request.role);
  return { name, role, customTerms: parseCustomFilter(request.custom) };
}

function decodePosition(token: string, scope: TokenScope): UserId | undefined {
  if (token === '') return undefined;
  return parseUserId(encodeId('usr', decodePageToken(token, scope, ID_BYTES)), 'pageToken');
}
