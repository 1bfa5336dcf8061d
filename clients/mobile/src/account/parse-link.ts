/** Reads a server address or an invitation, as typed, pasted or scanned. */
import {
  hasSignupParam,
  parseJoinCode,
  readEmailParam,
  readInviteParam,
  readUsernameParam,
} from '@parley/sdk/internal';
import { findLinks } from '@parley/sdk/markup';

export interface ServerLink {
  /** The server's origin. */
  readonly url: string;
  readonly groupCode: string | undefined;
  /** Admits a new account. */
  readonly inviteCode: string | undefined;
  /** The imported account that the invitation is for. */
  readonly username: string | undefined;
  readonly email: string | undefined;
  readonly isInvitation: boolean;
}

/** Returns the link inside `parley://invitation?url=…`. Other text is returned as is. */
export function unwrapLink(text: string): string {
  const query = /^\s*parley:[^?]*\?(.*)/i.exec(text)?.[1];
  return query === undefined ? text : (new URLSearchParams(query).get('url') ?? '');
}

export function parseLink(text: string): ServerLink | undefined {
  const inner = unwrapLink(text);
  // People paste whole messages, and keyboards add a period or a space.
  const address = findLinks(inner)[0]?.href ?? inner.trim().replace(/[.,!)>]+$/, '');
  const full = address.includes('://') ? address : `https://${address}`;
  if (!/^https?:\/\/\S+$/i.test(full) || !URL.canParse(full)) return undefined;
  const { origin, pathname, search, username } = new URL(full);
  // In an email address, and in a link that poses as another server, the host follows the @.
  if (username !== '') return undefined;
  const [groupCode, inviteCode] = [parseJoinCode(pathname), readInviteParam(search)];
  return {
    url: origin,
    groupCode,
    inviteCode,
    username: readUsernameParam(search),
    email: readEmailParam(search),
    isInvitation: (groupCode ?? inviteCode) !== undefined || hasSignupParam(search),
  };
}
