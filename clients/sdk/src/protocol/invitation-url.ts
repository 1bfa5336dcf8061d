/** The parts of an invitation's URL. `invitation.ts` builds on this, and is too large for the web client's first page. */

export interface InvitationParts {
  /** The origin of the invitation's server. A bare code has none, unless the caller names the current server. */
  readonly url?: string | undefined;
  /** Joins a group. */
  readonly groupCode?: string | undefined;
  /** Admits a new account, or claims an imported one. */
  readonly inviteCode?: string | undefined;
  /** The imported account that the invitation is for. */
  readonly username?: string | undefined;
  /** The address that the invitation was emailed to. */
  readonly email?: string | undefined;
}

const JOIN_PATH = /\/join\/([\w-]+)/i;

/** Takes a valid URL, and returns undefined unless it is an invitation. The codes are not validated. */
export function readInvitationUrl(href: string): InvitationParts | undefined {
  const { origin: url, pathname, searchParams } = new URL(href);
  const get = (name: string): string | undefined => searchParams.get(name)?.trim() || undefined;
  const [inPath, inviteCode] = [JOIN_PATH.exec(pathname)?.[1], get('invite')];
  if (!inPath && (pathname !== '/' || !(inviteCode || searchParams.has('signup'))))
    return undefined;
  // A sign-up code can end with a group's code.
  const groupCode = inPath ?? (inviteCode?.split('.')[1] || undefined);
  return { url, groupCode, inviteCode, username: get('username'), email: get('email') };
}

/** Returns the code in a group's link. A bare code is returned as is. */
export function toGroupCode(invitation: string): string {
  return JOIN_PATH.exec(invitation)?.[1] ?? invitation.trim();
}
