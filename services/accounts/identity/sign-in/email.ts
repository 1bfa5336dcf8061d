/** Email support: address handling and the mailer interface. */
import { domainToASCII } from 'node:url';
import { fieldError } from '../../../../core/errors.ts';
import { normalizeUnicode } from '../../../../core/normalize-unicode.ts';

export interface Email {
  readonly to: string;
  readonly subject: string;
  readonly text: string;
}

export interface Mailer {
  /**
   * Resolves once a mail server has accepted the email. Rejects with BAD_FIELD if the mail server does not recognize
   * the address, and with BACKEND_UNAVAILABLE on any other failure.
   */
  send(email: Email): Promise<void>;
}

const ADDRESS = /^[^\s@"(),:;<>[\]\\\p{Cc}]{1,64}@([\p{L}\p{N}_-]+\.)*[\p{L}\p{N}_-]+$/u;
const ADDRESS_MAX = 254;

/** Returns the address as typed, with surrounding whitespace removed. */
export function checkEmail(text: unknown): string {
  const address = typeof text === 'string' ? text.trim().replace(/^mailto:/i, '') : '';
  if (isEmail(address)) return address;
  throw fieldError('email', 'invalid email address');
}

export function isEmail(text: string): boolean {
  return text.length <= ADDRESS_MAX && ADDRESS.test(text);
}

/**
 * Normalizes an address for comparison, so that variants that almost all mail servers treat as the same mailbox compare
 * equal.
 */
export function normalizeEmail(address: string): string {
  return normalizeUnicode(address, 'NFC').toLowerCase();
}

/** Returns the same key for a mailbox's common aliases. Use it only for limits, because two mailboxes can share a key. */
export function toMailboxKey(address: string): string {
  const [local = '', typedDomain = ''] = normalizeEmail(address).split('@');
  const name = local.replace(/\+.*/, '');
  const domain = domainToASCII(typedDomain);
  return domain === 'gmail.com' || domain === 'googlemail.com'
    ? `${name.replaceAll('.', '')}@gmail.com`
    : `${name}@${domain}`;
}

/** An empty `domains` list allows any domain. */
export function hasAllowedDomain(address: string, domains: readonly string[]): boolean {
  const domain = normalizeEmail(address).replace(/^.*@/, '');
  return domains.length === 0 || domains.some((each) => each.toLowerCase() === domain);
}
