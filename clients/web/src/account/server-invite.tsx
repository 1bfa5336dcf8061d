/** Offers the way to invite someone that the server's sign-up policy allows. */
import { formatSignupLink } from '@parley/sdk/internal';
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { useCopy } from '@parley/react/internal/ui/toasts.tsx';
import { useSignupPolicy } from './use-signup-policy.ts';

const LOCALHOST = /^(localhost|.+\.localhost|127(\.\d+){3}|\[::1\])$/;

interface ServerInviteProps {
  readonly isAdmin: boolean;
  /** Shown to an admin if sign-up needs an invitation. */
  readonly renderInvitation: (canMail: boolean) => ReactNode;
  /** Replaces the copy button if anyone can sign up. */
  readonly renderLink?: (link: string) => ReactNode;
}

export function ServerInvite({
  isAdmin,
  renderInvitation,
  renderLink,
}: ServerInviteProps): ReactNode {
  const copy = useCopy();
  const policy = useSignupPolicy();
  if (policy === undefined) return <span className="button primary" aria-hidden="true" />;
  if (policy.mode === 'invite')
    return isAdmin ? (
      renderInvitation(policy.emails)
    ) : (
      <p className="note">{strings.invitedOnly}</p>
    );
  if (policy.mode === 'closed')
    return (
      <>
        <p className="note">{strings.adminCreatesAccounts}</p>
        {isAdmin && (
          <a className="button primary" href="#/admin/people">
            {strings.createAnAccount}
          </a>
        )}
      </>
    );
  const link = formatSignupLink(`${location.origin}/`);
  if (renderLink !== undefined) return renderLink(link);
  return (
    <>
      <button type="button" className="button primary" onClick={() => copy(link)}>
        {strings.copyInvite}
      </button>
      <LocalhostNote />
    </>
  );
}

export function LocalhostNote(): ReactNode {
  return LOCALHOST.test(location.hostname) && <p className="note">{strings.thisComputerOnly}</p>;
}
