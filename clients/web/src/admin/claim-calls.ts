/** Runs the invitation calls for any number of users, in the batches that the server accepts. */
import { saveBlob } from '@parley/react/internal/media/save.ts';
import type { AdminClient } from './admin-client.ts';
import { adminStrings } from './admin-strings.ts';
import { formatClaimCsv } from './claim-csv.ts';
import type { Claim } from './contract.ts';

const MAILS_AT_ONCE = 5;
const CODES_AT_ONCE = 200;

export async function listClaims(admin: AdminClient): Promise<Claim[]> {
  const claims: Claim[] = [];
  for (let hasMore = true; hasMore; ) {
    const page = await admin.call('ListClaims', { after: claims.at(-1)?.userId ?? '' });
    claims.push(...(page.claims ?? []));
    hasMore = page.hasMore === true;
  }
  return claims;
}

/** Returns a summary of the outcomes. */
export async function mailClaims(
  admin: AdminClient,
  claims: readonly Claim[],
  { resend, onProgress }: { resend: boolean; onProgress?: (done: number) => void },
): Promise<string> {
  const outcomes: string[] = [];
  const language = document.documentElement.lang;
  while (outcomes.length < claims.length && outcomes.at(-1) !== 'unavailable') {
    onProgress?.(outcomes.length);
    const some = claims.slice(outcomes.length, outcomes.length + MAILS_AT_ONCE);
    const request = { userIds: some.map(({ userId }) => userId), resend, language };
    const { results } = await admin.call('MailClaims', request);
    outcomes.push(...results.map(({ outcome }) => outcome));
  }
  const describe = (format: (count: number) => string, ...kinds: string[]): string[] => {
    const { length } = outcomes.filter((outcome) => kinds.includes(outcome));
    return length === 0 ? [] : [format(length)];
  };
  return [
    ...describe(adminStrings.claimsSent, 'sent'),
    ...describe(adminStrings.claimsAlreadySent, 'already_sent'),
    ...describe(adminStrings.claimsNotSent, 'rejected', 'no_address', 'not_invitable'),
    ...describe(() => adminStrings.claimsStopped, 'unavailable'),
  ].join(' ');
}

export async function downloadClaims(
  admin: AdminClient,
  claims: readonly Claim[],
  site: string,
): Promise<void> {
  const links = [];
  for (let i = 0; i < claims.length; i += CODES_AT_ONCE) {
    const some = claims.slice(i, i + CODES_AT_ONCE);
    const userIds = some.map(({ userId }) => userId);
    const { codes } = await admin.call('CreateClaims', { userIds });
    links.push(...some.map((claim, at) => ({ ...claim, code: codes[at] ?? '' })));
  }
  const csv = formatClaimCsv(
    links.filter(({ code }) => code !== ''),
    site,
  );
  saveBlob(new Blob([csv], { type: 'text/csv' }), 'invitations.csv');
}
