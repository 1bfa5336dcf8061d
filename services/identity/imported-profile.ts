/** Fills the empty fields of a profile from an export. */
import type { Clock } from '../../core/clock.ts';
import { decodeId } from '../../core/ids.ts';
import type { AccountRow, AccountStore } from './ports.ts';

export interface ImportedProfile {
  readonly title?: string;
  readonly timeZone?: string;
  readonly pictureMediaId?: string;
}

export function needsPhoto(row: AccountRow): boolean {
  return row.pictureMediaId === '' && row.pictureUrl === '';
}

/** Ignores invalid values. If the user changes the profile at the same time, that change wins. */
export async function fillProfile(
  { accounts, clock }: { readonly accounts: AccountStore; readonly clock: Clock },
  row: AccountRow,
  { pictureMediaId = '' }: ImportedProfile,
): Promise<void> {
  const added = {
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
