/** Advice about open sign-up. A server that ignores it works as configured, so it never fails a check. */
import type { Config } from '../../platform/config/config-table.ts';

export function listSignupAdvice({ signup, spamProtection }: Config): string[] {
  if (signup !== 'open' || spamProtection === 'on') return [];
  return [
    'Sign-up is open and spam protection is off, so one new account can message every user. Run "parley settings set PARLEY_SPAM_PROTECTION=on" (see docs/administer/public-server.md).',
  ];
}
