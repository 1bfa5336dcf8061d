/** The "Invite people" row and its dialog. */
import { type ReactNode, useState } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { lazyScreen } from '@parley/react/internal/ui/lazy-screen.tsx';
import { strings } from '../i18n/strings.ts';
import { ServerInvite } from '../account/server-invite.tsx';
import { ShareLink } from '../account/share-link.tsx';

const InvitePanel = lazyScreen(async () => {
  const panel = await import('../admin/invite-panel.tsx');
  await panel.loadAdminStrings();
  return panel.InvitePanel;
});

export function InvitePeople({ isAdmin }: { readonly isAdmin: boolean }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <div className="card-list">
        <button type="button" className="to-page" onClick={() => setOpen(true)}>
          {strings.invitePeople}
          <Icon name="next" size={18} />
        </button>
      </div>
      {isOpen && <InviteSheet isAdmin={isAdmin} close={() => setOpen(false)} />}
    </>
  );
}

export function InviteSheet(props: { isAdmin: boolean; close: () => void }): ReactNode {
  return (
    <Sheet title={strings.invitePeople} close={props.close}>
      <div className="sheet-body">
        <InviteOptions isAdmin={props.isAdmin} />
      </div>
    </Sheet>
  );
}

export function InviteOptions({ isAdmin }: { readonly isAdmin: boolean }): ReactNode {
  return (
    <ServerInvite
      isAdmin={isAdmin}
      renderInvitation={(canMail) => <InvitePanel canMail={canMail} />}
      renderLink={(link) => <ShareLink link={link} />}
    />
  );
}
