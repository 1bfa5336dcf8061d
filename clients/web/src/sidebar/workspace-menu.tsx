/** The menu behind the workspace's name, and the dialogs that only it opens. */
import { type ReactNode, useLayoutEffect, useRef, useState } from 'react';
import { InviteSheet } from '../onboarding/invite-people.tsx';
import { Icon, type IconName } from '@parley/react/internal/ui/icons.tsx';
import type { ListPaneProps } from '../list/list-pane-props.ts';
import { handleMenuKey, openMenuAt } from '@parley/react/internal/ui/menu.ts';
import { openPage } from '../navigation/route.ts';
import { useHasFeature, useIsAdmin } from '@parley/sdk/internal';
import { strings } from '../i18n/strings.ts';
import { EditFoldersSheet } from '../user-data/folder-sheets.tsx';
import { useUserData } from '@parley/react/internal/user-data/slots.tsx';

interface WorkspaceMenuProps extends Pick<ListPaneProps, 'auth' | 'settings' | 'help'> {
  readonly anchor: HTMLElement;
  readonly isGuest: boolean;
  readonly onClose: () => void;
}

type MenuItem = readonly [isOffered: boolean, icon: IconName, label: string, run: () => void];

export function WorkspaceMenu(props: WorkspaceMenuProps): ReactNode {
  const { anchor, isGuest, onClose } = props;
  const menu = useRef<HTMLDivElement>(null);
  const [sheet, setSheet] = useState<'invite' | 'folders'>();
  const isAdmin = useIsAdmin(props.auth);
  const hasChannels = useHasFeature()('channels') && !isGuest;
  const folders = useUserData()?.data.folders;
  useLayoutEffect(() => {
    if (menu.current !== null) openMenuAt(menu.current, anchor);
  }, [anchor]);
  if (sheet === 'invite') return <InviteSheet isAdmin={isAdmin} close={onClose} />;
  if (sheet === 'folders' && folders) return <EditFoldersSheet folders={folders} close={onClose} />;
  const close = (): void => {
    anchor.focus();
    onClose();
  };
  const closeAnd = (run: () => void) => (): void => {
    onClose();
    run();
  };
  const items: readonly MenuItem[] = [
    [!isGuest, 'person', strings.invitePeople, () => setSheet('invite')],
    [hasChannels, 'hash', strings.browseChannels, closeAnd(() => openPage('channels'))],
    [folders !== undefined, 'folder', strings.editFolders, () => setSheet('folders')],
    [true, 'archive', strings.views.archive, closeAnd(() => openPage('archive'))],
    [true, 'gear', strings.settings, closeAnd(props.settings)],
    [isAdmin, 'settings', strings.administration, closeAnd(() => location.assign('#/admin'))],
    [true, 'info', strings.keyboard, closeAnd(props.help)],
  ];
  return (
    <div
      ref={menu}
      className="menu"
      popover="manual"
      role="menu"
      aria-label={anchor.textContent}
      onKeyDown={(e) => handleMenuKey(e, close)}
      onToggle={(e) => e.newState === 'closed' && onClose()}
    >
      {items.map(
        ([isOffered, icon, label, run]) =>
          isOffered && (
            <button
              type="button"
              role="menuitem"
              key={icon}
              onClick={() => {
                // A dialog returns the focus to the element that had it.
                anchor.focus();
                run();
              }}
            >
              <Icon name={icon} />
              {label}
            </button>
          ),
      )}
    </div>
  );
}
