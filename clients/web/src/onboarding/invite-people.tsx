/** The "Invite people" row and its dialog. */
import type { Conversation } from '@parley/sdk';
import { useFamilyGroup } from '@parley/sdk/internal';
import { type ReactNode, useState } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import { useTitle } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { ServerInvite } from '../account/server-invite.tsx';
import { ShareLink } from '../account/share-link.tsx';
import { InvitePanel } from '../admin/lazy-invite-panel.ts';
import { FirstGroupOffer } from './first-group.tsx';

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
  const group = useFamilyGroup();
  return (
    <>
      {isAdmin && group === undefined && <FirstGroupOffer />}
      <ServerInvite
        isAdmin={isAdmin}
        hasGroup={group !== undefined}
        renderInvitation={(canMail) =>
          group ? <GroupInvitePanel {...{ group, canMail }} /> : <InvitePanel canMail={canMail} />
        }
        renderLink={(link) => <ShareLink link={link} />}
      />
    </>
  );
}

function GroupInvitePanel({
  group,
  canMail,
}: {
  group: Conversation;
  canMail: boolean;
}): ReactNode {
  const [joinsGroup, setJoinsGroup] = useState(true);
  const label = strings.addNewPeopleTo(useTitle(group));
  return (
    <>
      <SettingSwitch label={label} isOn={joinsGroup} onChange={setJoinsGroup} />
      {/* The key removes a link that was created with the other choice. */}
      <InvitePanel
        key={String(joinsGroup)}
        canMail={canMail}
        group={joinsGroup ? group : undefined}
      />
    </>
  );
}
