/** The profile card, the status editor and the profile editor, which load on demand. */
import type { ReactNode } from 'react';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { strings } from '../i18n/strings.ts';
import { PauseNotifications } from '../notifications/settings-page.tsx';
import { Profile } from './profile.tsx';
import { StatusPicker } from './status-picker.tsx';
import type { ProfileView } from '@parley/react/internal/people/profile-button.tsx';
import { ProfileCard } from './profile-card.tsx';
import { StatusSheet } from './status-sheet.tsx';

export interface ProfileDialogProps {
  readonly view: ProfileView;
  readonly onClose: () => void;
}

export function ProfileDialog({ view, onClose }: ProfileDialogProps): ReactNode {
  switch (view.is) {
    case 'card':
      return <ProfileCard userId={view.userId} anchor={view.anchor} onClose={onClose} />;
    case 'status':
      return (
        <StatusSheet onClose={onClose}>
          <PauseNotifications />
          <StatusPicker />
        </StatusSheet>
      );
    case 'edit':
      return (
        <Sheet title={strings.profile.edit} fullScreen close={onClose}>
          <div className="sheet-body">
            <Profile />
          </div>
        </Sheet>
      );
  }
}
