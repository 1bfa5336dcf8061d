/** An admin's part of the "Invite people" dialog. */
import type { Conversation } from '@parley/sdk';
import { type ReactNode, useContext } from 'react';
import { AuthContext } from '../account/auth-context.ts';
import { strings } from '../i18n/strings.ts';
import './admin.css';
import { AdminSession } from './admin-session.tsx';
import { adminStrings } from './admin-strings.ts';
import { InviteByEmail } from './invite-by-email.tsx';
import { InviteByLink } from './invite-by-link.tsx';

export { loadAdminStrings } from './admin-strings.ts';

export interface InvitePanelProps {
  readonly canMail: boolean;
  /** The group that the invited people join. */
  readonly group?: Conversation | undefined;
  readonly onCreated?: (() => void) | undefined;
}

export function InvitePanel({ canMail, group, onCreated }: InvitePanelProps): ReactNode {
  const auth = useContext(AuthContext);
  if (auth === undefined) throw new TypeError('this component must be inside a session');
  return (
    <AdminSession auth={auth} returnTo="/#/admin/invitations">
      <div className="admin-fields invite-panel">
        <InviteByLink group={group} onCreated={onCreated} />
        {canMail && <p className="gate-or">{strings.or}</p>}
        {canMail && <InviteByEmail group={group} />}
        <p>
          <a className="link-button" href="#/admin/invitations">
            {adminStrings.manageInvites}
          </a>
        </p>
      </div>
    </AdminSession>
  );
}
