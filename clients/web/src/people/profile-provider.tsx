/** Shows the profile dialogs outside the list and the timeline, whose rows can unmount while a dialog is open. */
import { useClient, useConnection, useMe } from '@parley/sdk/react';
import { type ReactNode, useEffect, useRef, useState } from 'react';
import { lazyScreen } from '@parley/react/internal/ui/lazy-screen.tsx';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { ProfileContext, type ProfileView } from '@parley/react/internal/people/profile-button.tsx';

const ProfileDialog = lazyScreen(async () => (await import('./profile-dialog.tsx')).ProfileDialog);

export function ProfileProvider({ children }: { readonly children: ReactNode }): ReactNode {
  const [view, setView] = useState<ProfileView>();
  useReportTimeZone();
  return (
    <ProfileContext value={setView}>
      {children}
      {view && <ProfileDialog view={view} onClose={() => setView(undefined)} />}
    </ProfileContext>
  );
}

/** Reports each zone once per page load, so that two devices in different zones do not overwrite each other in a loop. */
function useReportTimeZone(): void {
  const client = useClient();
  const { kind, timeZone: saved, timeZoneHidden } = useMe();
  const isLive = useConnection().phase === 'live';
  // This value changes with the device's time zone.
  const times = useTimes();
  const reported = useRef('');
  useEffect(() => {
    const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
    if (!isLive || kind !== 'person' || timeZoneHidden || timeZone === reported.current) return;
    reported.current = timeZone;
    // After a failure, the next page load tries again.
    if (timeZone !== saved && client.features.get()?.has('profiles'))
      client.me.update({ timeZone }).catch(() => undefined);
  }, [client, isLive, kind, saved, timeZoneHidden, times]);
}
