/** Decides what a client does with a parsed invitation. */
import { type ParsedInvitation, parseInvitation } from '../../protocol/invitation.ts';
import type { InvitationParts } from '../../protocol/invitation-url.ts';

/** The server whose sign-in form is shown, and the invitation that led there, if any. */
type OpenInvitation = InvitationParts & { readonly url: string };

/** Returns the link that opens the invitation. */
export function formatInvitation(invitation: InvitationParts): string {
  const { url = '', groupCode, inviteCode: invite, username, email } = invitation;
  const query = Object.entries({ invite, username, email })
    .flatMap(([name, value]) => (value ? `${name}=${encodeURIComponent(value)}` : []))
    .join('&')
    // A final period would be taken for the end of a sentence.
    .replace(/\.$/, '%2E');
  return groupCode
    ? `${url}/join/${groupCode}${query && `?${query}`}`
    : `${url}/?${query || 'signup'}`;
}

/** Returns the invitation in a field that has another purpose, such as a search box or a username. */
export function findInvitation(text: string, serverUrl: string): ParsedInvitation | undefined {
  const invitation = parseInvitation(text, serverUrl);
  return invitation?.isCertain ? invitation : undefined;
}

/**
 * Returns the link to open for a pasted invitation, or undefined if the text adds nothing to the invitation that is `open`.
 * The link can lead to another server.
 */
export function findPastedLink(text: string, open: OpenInvitation): string | undefined {
  return toNewLink(findInvitation(text, open.url), open);
}

/** Returns the link to open instead of submitting a sign-in form, if the form holds an invitation that it cannot submit. */
export function findFormLink(
  read: (field: 'inviteCode' | 'username' | 'displayName' | 'email') => string,
  open: OpenInvitation,
): string | undefined {
  for (const field of ['username', 'displayName', 'email'] as const) {
    const invitation = findInvitation(read(field), open.url);
    if (invitation) return toLink(invitation, open);
  }
  const entered = parseInvitation(read('inviteCode'), open.url);
  const { url, inviteCode, username, email } = entered ?? {};
  // An invitation for an imported account or an address changes the form's fields.
  return url === open.url && inviteCode && !username && !email
    ? undefined
    : toNewLink(entered, open);
}

function toNewLink(
  entered: InvitationParts | undefined,
  open: InvitationParts,
): string | undefined {
  const link = entered && toLink(entered, open);
  return link === formatInvitation(open) ? undefined : link;
}

/** Keeps what is open, because a sign-up code and a group's link can arrive separately. */
function toLink(entered: InvitationParts, open: InvitationParts): string {
  if (open.url !== entered.url) return formatInvitation(entered);
  const groupCode = entered.groupCode ?? open.groupCode;
  return formatInvitation({ ...(entered.inviteCode ? entered : open), groupCode });
}
