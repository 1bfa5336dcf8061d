/** Reads an invitation from a link or a code, as people open, paste, scan and type it. */
import { type InvitationParts, readInvitationUrl } from './invitation-url.ts';

export interface ParsedInvitation extends InvitationParts {
  /** False if the text could also be a word or another site's link. A field that has another purpose ignores such text. */
  readonly isCertain: boolean;
}

const TEXT_MAX = 10_000;
/** The codes have fixed lengths, so they can contain the spaces that line breaks leave. */
const GROUP = '[0-7](?: ?[\\da-hjkmnp-tv-z]){38}(?![\\da-z])';
const spread = (word: string): string => word.replace(/./g, ' ?[$&]');
const SIGNUP = `(?:${spread('usr_')}(?: ?\\w){26} ?-)?(?: ?[\\w-]){16}(?: ?\\. ?${GROUP}|(?![\\da-z]))`;
const WRAPPED = new RegExp(
  `${spread('/join/')} ?${GROUP}|(?:(?: ?/)? ?\\?| ?&)${spread('invite=')} ?${SIGNUP}|(?:${spread('&email=')}|${spread('&username=')}) ?`,
  'gi',
);
/** A host without a scheme must start a word, so that the end of a longer name is never taken for the server. */
const LINK =
  /(?:https?:\/\/[\p{L}\p{N}._:[\]-]+|(?<![\p{L}\p{N}@./%-]|\w_|https?:\/\/[^\s/]* )(?:localhost|[\da-z][\da-z-]*(?:\.[\da-z-]+)+)(?::\d+)?)[/?][!$-'*-;=?@\w~]*/giu;
const GROUP_CODE = new RegExp(`(?<![\\da-z])${GROUP}`, 'i');
const SIGNUP_CODE = new RegExp(`^${SIGNUP}`, 'i');
const CODE_IN_TEXT = new RegExp(
  `(?<![\\w@./-])(?:usr_\\w{26}-)?[\\w-]{16}(?: ?\\. ?${GROUP}|(?![\\w@-]|\\.\\w))`,
  'gi',
);

/**
 * Returns undefined if the text has no invitation. `serverUrl` is the current server, to which a bare code belongs.
 * Compare the result's `url` with it before you send a code there.
 */
export function parseInvitation(text: string, serverUrl?: string): ParsedInvitation | undefined {
  const flat = text
    .slice(0, TEXT_MAX)
    .replace(/\p{Cf}|(?<=&)amp;/gu, '')
    .replace(/\n[> ]+/g, ' ')
    .replace(/\s+/g, ' ')
    .trim()
    // Proofpoint puts the invitation in its path, where it would look like an invitation to Proofpoint's server.
    .replace(/(?<!\S)\S*\/v3\/__(https?:\S+?)__;\S*/gi, '$1#')
    // The links of the app, Outlook, Google and Facebook carry it in a parameter. Google does not escape the colon.
    .replace(
      /(?<!\S)\S*[?&](?:url|q|u)=(https?(?:%3A|:)[^\s&>]*)/gi,
      (_, inner: string) => `${new URLSearchParams(`=${inner}`).get('')}#`,
    )
    .replace(WRAPPED, removeSpaces);
  const links = [...flat.matchAll(LINK)].map(({ 0: link, index }) =>
    // A username can end with a period. A fragment shows that the period does not end a sentence.
    readLink(
      flat[index + link.length] === '#' ? link : link.replace(/[!'*,.:;?~]+$/, ''),
      serverUrl,
    ),
  );
  return links.find((link) => link?.isCertain) ?? links.find(Boolean) ?? readCode(flat, serverUrl);
}

function readLink(link: string, serverUrl = ''): ParsedInvitation | undefined {
  const address = /^https?:/i.test(link) ? link : `https://${link}`;
  const parts = URL.canParse(address) ? readInvitationUrl(address) : undefined;
  if (parts === undefined) return undefined;
  const inviteCode = SIGNUP_CODE.exec(parts.inviteCode ?? '')?.[0];
  const groupCode = findGroupCode(parts.groupCode ?? '');
  const { host } = new URL(address);
  // A server can have moved to HTTPS since the link was shared. An HTTPS link never leads to plain HTTP.
  const isHere = serverUrl === `${address === link ? 'https' : 'http'}://${host}`;
  return {
    ...parts,
    ...(isHere && { url: serverUrl }),
    ...(groupCode && { groupCode }),
    ...(inviteCode && { inviteCode: normalizeCode(inviteCode) }),
    isCertain: (groupCode ?? inviteCode) !== undefined,
  };
}

function readCode(text: string, url: string | undefined): ParsedInvitation | undefined {
  // A code next to an address, or in a link that could not be read, may belong to another server.
  const rest = text
    .split(' ')
    .filter((word) => !`//${url}`.endsWith(`//${word.replace(/[/.,]+$/, '')}`))
    .join(' ');
  if (/:\/\/|.\/join|invite=/i.test(removeSpaces(rest)) || /\w\.[a-z]{2}/i.test(rest))
    return undefined;
  const groupCode = findGroupCode(text);
  const whole = removeSpaces(text).replace(/^[<("']+|[>)"'.,!]+$/g, '');
  // In a sentence, a short code differs from a word by a capital letter or an underscore after its start.
  const inviteCode =
    SIGNUP_CODE.exec(whole)?.[0] === whole
      ? whole
      : text.match(CODE_IN_TEXT)?.find((code) => code.length > 16 || /.[A-Z_]/.test(code));
  if (!groupCode && !inviteCode) return undefined;
  return {
    url,
    groupCode,
    inviteCode: inviteCode && normalizeCode(inviteCode),
    isCertain: !!groupCode,
  };
}

function findGroupCode(text: string): string | undefined {
  const code = GROUP_CODE.exec(text)?.[0];
  return code && removeSpaces(code).toLowerCase();
}

/** Only the group's part of a sign-up code is case-insensitive. */
function normalizeCode(code: string): string {
  return removeSpaces(code).replace(/\..+/, (group) => group.toLowerCase());
}

function removeSpaces(text: string): string {
  return text.replaceAll(' ', '');
}
