/** Reads the first screen's field, which takes a server's address or an invitation. */
import { formatInvitation, type InvitationParts, parseInvitation } from '@parley/sdk/internal';
import { findLinks } from '@parley/sdk/markup';

export interface ServerLink extends InvitationParts {
  readonly url: string;
  readonly isInvitation: boolean;
}

/** Returns the invitation's plain link, which shows its server. Other text is returned as is. */
export function toPlainLink(text: string): string {
  const invitation = parseInvitation(text);
  return invitation?.url === undefined ? text : formatInvitation(invitation);
}

/** `code` is an invitation code that the user entered before the address. */
export function parseLink(text: string, code = ''): ServerLink | undefined {
  const link = parseInvitation(text);
  if (link?.url !== undefined) return { ...link, url: link.url, isInvitation: true };
  const url = parseAddress(text);
  if (url === undefined) return undefined;
  const invitation = parseInvitation(code, url) ?? (link ? undefined : parseInvitation(text, url));
  return { ...invitation, url, isInvitation: invitation !== undefined };
}

/** A host name without a dot can have the length of a sign-up code, but it has no capital letter or underscore. */
export function isBareCode(text: string): boolean {
  const invitation = parseInvitation(text);
  if (invitation === undefined || invitation.url !== undefined) return false;
  return invitation.isCertain || /.[A-Z_]/.test(invitation.inviteCode ?? '');
}

function parseAddress(text: string): string | undefined {
  // People paste whole messages, and keyboards add a period or a space.
  const address = findLinks(text)[0]?.href ?? text.trim().replace(/[.,!)>]+$/, '');
  const full = address.includes('://') ? address : `https://${address}`;
  if (!/^https?:\/\/\S+$/i.test(full) || !URL.canParse(full)) return undefined;
  const { origin, username } = new URL(full);
  // In an email address, and in a link that poses as another server, the host follows the @.
  // A damaged invitation may have lost a part of its host.
  return username === '' && !/\/join\/|invite=/.test(text) ? origin : undefined;
}
