/** Email templates, localized in the requester's language. */
import type { Email } from './email.ts';
import { LANGUAGES } from '../../../../core/portable/i18n/languages.ts';
import { getStrings } from '../../../../platform/i18n/strings.ts';

type EmailContent = Omit<Email, 'to'>;

/** A link that sets an account's password. */
export interface ResetLink {
  readonly username: string;
  readonly url: string;
}

export interface InviteSender {
  readonly host: string;
  /** Empty if the workspace has no name. */
  readonly workspace: string;
  /** The admin's name. Empty for the command line and for service tokens. */
  readonly inviter: string;
}

interface EmailTemplates {
  code(code: string, host: string): EmailContent;
  reset(links: readonly ResetLink[], host: string): EmailContent;
  addressChanged(username: string, host: string): EmailContent;
  invitation(url: string, sender: InviteSender, expiry: Date | undefined): EmailContent;
  approved(link: ResetLink, host: string): EmailContent;
  claim(link: ResetLink, sender: InviteSender, expiry: Date): EmailContent;
}

function formatTime(time: Date, language: string): string {
  return `${time.toLocaleString(language, { dateStyle: 'long', timeStyle: 'short', timeZone: 'UTC' })} UTC`;
}

/** `tag` is a browser language tag such as `de-AT`. Unsupported languages fall back to English. */
export function getEmailTemplates(tag: string): EmailTemplates {
  const { emails, language } = getStrings(tag);
  return {
    code: (code, host) => ({
      subject: emails.code.subject(code, host),
      text: emails.code.text(code, host),
    }),
    reset: (links, host) => ({
      subject: emails.reset.subject(host),
      text: emails.reset.text(
        links.map(({ username, url }) => `${username}\n    ${url}`).join('\n\n'),
        host,
      ),
    }),
    addressChanged: (username, host) => ({
      subject: emails.addressChanged.subject(host),
      text: emails.addressChanged.text(username, host),
    }),
    invitation: (url, { host, workspace, inviter }, expiry) => ({
      subject: emails.invitation.subject(inviter, workspace || host),
      text: emails.invitation.text(inviter, host, url, expiry ? formatTime(expiry, language) : ''),
    }),
    approved: ({ username, url }, host) => ({
      subject: emails.approved.subject(host),
      text: emails.approved.text(username, url),
    }),
    claim: ({ username, url }, { host, workspace, inviter }, expiry) => ({
      subject: emails.claim.subject(workspace || host),
      text: emails.claim.text(
        workspace,
        host,
        inviter,
        username,
        url,
        formatTime(expiry, language),
      ),
    }),
  };
}

/** Written in every language, because the request does not specify a language and may not come from the account's owner. */
export function buildFactorAddedEmail(username: string, host: string): EmailContent {
  const texts = Object.keys(LANGUAGES).map((id) =>
    getStrings(id).emails.factorAdded.text(username, host),
  );
  return {
    subject: `A two-factor method was added to your account at ${host}`,
    text: [...new Set(texts)].join('\n'),
  };
}
