/** Looks up the server and the invitation that a link names, before the user enters anything. */
import { ClientError, type InvitePreview } from '@parley/sdk';
import type { Auth } from '@parley/sdk/auth';
import { checkInvite } from '@parley/sdk/internal';
import { account } from '../account/account.ts';
import { fetchServer, type ServerInfo } from '../account/find-server.ts';
import { strings } from '../i18n/strings.ts';
import { describeError } from '../ui/errors.ts';
import type { ServerLink } from '../account/parse-link.ts';

export interface Destination {
  readonly server: ServerInfo;
  readonly auth: Auth;
  /** Has no `inviteCode` if the invitation has ended. */
  readonly link: ServerLink;
  readonly group?: (InvitePreview & { readonly code: string }) | undefined;
  /** Why the invitation cannot be used. The user can still sign in. */
  readonly problem?: string | undefined;
}

export async function openServer(link: ServerLink): Promise<Destination> {
  const { url, groupCode: code, inviteCode, username } = link;
  const server = await fetchServer(url);
  const auth = await account.chooseServer(url);
  const ended = inviteCode === undefined ? undefined : await checkInvite(url, inviteCode, username);
  // An imported user must not be led to a second account.
  const isInvitation = server.policy.mode === 'open' && username === undefined;
  const found = {
    server,
    auth,
    link: ended ? { ...link, inviteCode: undefined, isInvitation } : link,
    problem: ended && strings.endedInvitation[ended],
  };
  if (code === undefined) return found;
  try {
    return { ...found, group: { ...(await auth.invitation(code)), code } };
  } catch (error) {
    if (!(error instanceof ClientError && error.reason.startsWith('INVITE_'))) throw error;
    return { ...found, problem: describeError(error) };
  }
}
