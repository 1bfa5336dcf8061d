/** Fills the empty fields of a profile from an export. */
import { text, utf8 } from '../../../../core/bytes.ts';
import type { Clock } from '../../../../core/clock.ts';
import { PROFILE_TEXT_MAX } from '../../../../core/rules/field-limits.ts';
import { decodeId } from '../../../../core/ids.ts';
import { isBlank } from '../../../../core/portable/text/text-cleanup.ts';
import { truncateLine } from '../../../../core/truncate-line.ts';
import type { PgAccounts } from '../users/pg-accounts.ts';
import type { AccountRow } from '../ports.ts';
import { isTimeZone } from './profile-details.ts';

export interface ImportedProfile {
  readonly title?: string;
  readonly timeZone?: string;
  readonly pictureMediaId?: string;
}

export function needsPhoto(row: AccountRow): boolean {
  return row.pictureMediaId === '' && row.pictureUrl === '';
}

/** Omits invalid values. */
export function toProfileDetails({
  title: given = '',
  timeZone = '',
}: ImportedProfile): Pick<ImportedProfile, 'title' | 'timeZone'> {
  const title = truncateLine(text(utf8(given)), PROFILE_TEXT_MAX);
  return { ...(!isBlank(title) && { title }), ...(isTimeZone(timeZone) && { timeZone }) };
}

/** Ignores invalid values. If the user changes the profile at the same time, that change wins. */
export async function fillProfile(
  { accounts, clock }: { readonly accounts: PgAccounts; readonly clock: Clock },
  row: AccountRow,
  profile: ImportedProfile,
): Promise<void> {
  const { title, timeZone } = toProfileDetails(profile);
  const { pictureMediaId = '' } = profile;
  const details = {
    ...(!row.details.title && title && { title }),
    ...(!row.details.timeZone && timeZone && { timeZone }),
  };
  const added = {
    ...(Object.keys(details).length > 0 && { details: { ...row.details, ...details } }),
    ...(needsPhoto(row) && decodeId('med', pictureMediaId) !== undefined && { pictureMediaId }),
  };
  if (Object.keys(added).length === 0) return;
  const { userId, version } = row;
  const fields = { ...row, ...added };
  await accounts.updateProfile({
    userId,
    version,
    fields,
    isRenamed: false,
    timeMs: clock.nowMs(),
  });
}
