/** Recognizes providers whose validly signed tokens can belong to someone who has not fully signed in. */
import {
  isUserEditable,
  listRequiredValues,
  parseClaimRules,
  type ClaimRule,
} from './claim-rules.ts';
import { FIELD_NAMES, type JwtSettingNames } from './jwt-setting-names.ts';

interface ProviderSettings {
  readonly issuer: string;
  readonly jwksUrl: string;
  readonly claims: string;
}

/** These rules are safe for every site that uses the provider. A rule of the site's own for the claim replaces them. */
const DEFAULT_RULES = [
  {
    isProvider: isSupabase,
    claim: 'client_id',
    rule: 'client_id!=*',
    risk: 'tokens that Supabase issues to third-party OAuth clients can sign in',
  },
  {
    isProvider: isClerk,
    claim: 'sts',
    rule: 'sts!=pending',
    risk: 'Clerk issues tokens for pending sessions, and they can sign in',
  },
] as const;

/** The rules become part of the settings, so a backend can read them. */
export function addDefaultRules<T extends ProviderSettings>(settings: T): T {
  const added = listMissingDefaults(settings).map(({ rule }) => rule);
  if (added.length === 0) return settings;
  return { ...settings, claims: [settings.claims.trim() || [], added].flat().join() };
}

/** Describes the rules that only the site can choose. New settings with such a problem are rejected. */
export function findProviderProblems(settings: ProviderSettings, names: JwtSettingNames): string[] {
  const rules = findRules(settings);
  if (rules === undefined) return [];
  const problems: string[] = [];
  if (isSupabase(settings) && !namesClaim(rules, 'aal'))
    problems.push(
      `Supabase issues tokens before two-factor authentication is complete: add aal=aal2 to ${names.claims} to reject them, or aal=aal1,aal=aal2 to accept them`,
    );
  const choosesClients =
    namesClaim(rules, 'azp') || listRequiredValues(rules, 'client_id').length > 0;
  if (resemblesAuth0(settings) && !choosesClients)
    problems.push(
      `the issuer appears to be Auth0, which issues tokens to every client of your API: add azp=CLIENT_ID to ${names.claims}, or client_id=CLIENT_ID with the RFC 9068 profile (if the issuer is not Auth0 and sends no azp, add azp!=*)`,
    );
  const editable = rules.find(isUserEditable);
  if (editable !== undefined)
    problems.push(
      `${names.claims} relies on ${editable.name}, which users can edit: use a claim that only your backend sets (app_metadata with Supabase, public_metadata with Clerk), or remove the rule`,
    );
  return problems;
}

/** Only settings that an earlier version stored can have warnings. */
export function getJwtWarnings(stored: ProviderSettings): readonly string[] {
  return [
    ...findProviderProblems(stored, FIELD_NAMES),
    ...listMissingDefaults(stored).map(
      ({ risk, rule }) => `${risk}: add ${rule} to ${FIELD_NAMES.claims}`,
    ),
  ];
}

function listMissingDefaults(settings: ProviderSettings): (typeof DEFAULT_RULES)[number][] {
  const rules = findRules(settings);
  if (rules === undefined) return [];
  return DEFAULT_RULES.filter(
    ({ isProvider, claim }) => isProvider(settings) && !namesClaim(rules, claim),
  );
}

/** Returns undefined for a syntax error, which `findJwtProblems` reports. */
function findRules({ claims }: ProviderSettings): readonly ClaimRule[] | undefined {
  const parsed = parseClaimRules(claims);
  return 'rules' in parsed ? parsed.rules : undefined;
}

function namesClaim(rules: readonly ClaimRule[], claim: string): boolean {
  return rules.some(({ name }) => name === claim);
}

function isSupabase({ issuer }: ProviderSettings): boolean {
  return /\/auth\/v1\/?$/.test(URL.parse(issuer)?.pathname ?? '');
}

function isClerk({ issuer }: ProviderSettings): boolean {
  return /(^|\.)clerk\./.test(URL.parse(issuer)?.hostname ?? '');
}

/** With a custom domain, the only signs of Auth0 are the issuer's trailing slash and the location of its keys. */
function resemblesAuth0({ issuer, jwksUrl }: ProviderSettings): boolean {
  return (
    [issuer, jwksUrl].some((url) => URL.parse(url)?.hostname.endsWith('.auth0.com')) ||
    (/^https:\/\/[^/]+\/$/.test(issuer) && jwksUrl === `${issuer}.well-known/jwks.json`)
  );
}
