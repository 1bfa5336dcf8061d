/** Warns about missing backups, TLS, email and spam protection, and links to the settings that enable them. */
import type { ReactNode } from 'react';
import type { SignupPolicy } from '@parley/sdk/internal';
import { adminStrings } from './admin-strings.ts';
import type { ListBackupsResponse, ServerStatus, Setting } from './contract.ts';
import { buildLink } from './route.ts';

const SEARCHES = {
  backups: 'PARLEY_BACKUP',
  tls: 'PARLEY_TLS',
  mail: 'PARLEY_SMTP',
  spam: 'PARLEY_SPAM_PROTECTION',
} as const;
type SetupGap = keyof typeof SEARCHES;

export function findSetupGaps(
  { url = '' }: ServerStatus,
  backups: ListBackupsResponse | undefined,
  policy: SignupPolicy,
  settings: readonly Setting[] = [],
): SetupGap[] {
  const gaps: SetupGap[] = [];
  if (backups !== undefined && (backups.place ?? '') === '') gaps.push('backups');
  // A proxy may terminate TLS, so the certificate settings are not conclusive.
  if (location.protocol !== 'https:' && !url.startsWith('https:')) gaps.push('tls');
  if (policy.passwords && !policy.emails) gaps.push('mail');
  const isSet = (name: string, value: string): boolean =>
    settings.some((setting) => setting.name === name && setting.value === value);
  if (isSet('PARLEY_SIGNUP', 'open') && isSet(SEARCHES.spam, 'off')) gaps.push('spam');
  return gaps;
}

export function SetupWarnings({ gaps }: { gaps: readonly SetupGap[] }): ReactNode {
  return (
    <ul className="admin-rows">
      {gaps.map((gap) => (
        <li key={gap} className="admin-row">
          <span className="stack grow">
            <a className="name" href={buildLink('settings', '', { search: SEARCHES[gap] })}>
              {adminStrings.setupGaps[gap].title}
            </a>
            <span className="under">{adminStrings.setupGaps[gap].advice}</span>
          </span>
        </li>
      ))}
    </ul>
  );
}
