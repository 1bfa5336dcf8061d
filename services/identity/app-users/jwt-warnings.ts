/** Recognizes providers whose validly signed tokens can belong to someone who has not fully signed in. */
import { listRequiredValues, parseClaimRules } from './claim-rules.ts';
import type { AppJwtSettings } from './jwt-verifier.ts';

export function getJwtWarnings(
  settings: Pick<AppJwtSettings, 'issuer' | 'claims' | 'allowsAnonymous'>,
): readonly string[] {
  const parsed = parseClaimRules(settings.claims);
  const rules = 'rules' in parsed ? parsed.rules : [];
  const { hostname = '', pathname = '' } = URL.parse(settings.issuer) ?? {};
  const isSupabase = /\/auth\/v1\/?$/.test(pathname);
  const hasAnonymous = isSupabase || /^securetoken\.google\.com$|\.auth0\.com$/.test(hostname);
  const warnings: string[] = [];
  if (isSupabase && listRequiredValues(rules, 'aal').length === 0)
    warnings.push(
      'Supabase issues tokens before the second factor, and they can sign in: set PARLEY_APP_JWT_CLAIMS to aal=aal2, or to aal=aal1,aal=aal2 to accept them',
    );
  if (hasAnonymous && settings.allowsAnonymous)
    warnings.push(
      'the anonymous or machine tokens of your JWT provider can create users: set PARLEY_APP_JWT_ANONYMOUS=refuse',
    );
  if (/(^|\.)clerk\./.test(hostname) && !rules.some(({ name }) => name === 'sts'))
    warnings.push(
      'Clerk issues tokens for pending sessions, and they can sign in: add sts!=pending to PARLEY_APP_JWT_CLAIMS',
    );
  return warnings;
}
