/** Shows the account, the state of notifications and the app's limits, and signs out. */
import { useConnection, useMe } from '@parley/sdk/react';
import type { PushStatus } from '@parley/sdk/react-native';
import { type ReactNode, useState } from 'react';
import { Linking, ScrollView, View } from 'react-native';
import { Avatar, getName } from './avatar.tsx';
import { Button, Label, openLink } from '../ui/controls.tsx';
import { Header, Screen, Sheet } from '../ui/screen.tsx';
import { useColors } from '../ui/theme.ts';
import { useSession } from './session-context.ts';

interface SettingsProps {
  readonly pushStatus: PushStatus | undefined;
  readonly onBack: () => void;
  readonly onSignOut: () => void;
}

const PUSH_TEXTS: Readonly<Record<PushStatus, string>> = {
  on: 'This device is registered. If no notifications arrive, ask your admin to check the push keys.',
  denied: 'Notifications are turned off in your system settings.',
  unsupported: 'Notifications are available only on iOS and Android.',
  failed:
    'Could not register this device. If this continues, ask your admin to check the push keys.',
};

export function SettingsScreen({ pushStatus, onBack, onSignOut }: SettingsProps) {
  const { url } = useSession();
  const me = useMe();
  const isLive = useConnection().phase === 'live';
  const [isConfirming, setConfirming] = useState(false);
  return (
    <Screen>
      <Header title="Settings" onBack={onBack} />
      <ScrollView contentContainerStyle={{ padding: 16, gap: 16 }}>
        <View style={{ alignItems: 'center', gap: 6, padding: 12 }}>
          <Avatar id={me.userId} name={getName(me)} picture={me.pictureMediaId} size={88} />
          <Label size="large">{getName(me)}</Label>
          <Label color="muted">{new URL(url).host}</Label>
        </View>
        <Card
          title="Notifications"
          text={pushStatus ? PUSH_TEXTS[pushStatus] : 'Waiting for a connection…'}
        >
          {pushStatus === 'denied' && (
            <Button label="Open system settings" onPress={() => void Linking.openSettings()} />
          )}
        </Card>
        <Card
          title="Not available in this app"
          text="Use Parley in your browser for calls, end-to-end encrypted conversations, threads, polls, videos, voice messages, files, message search, editing and deleting messages, and managing groups or your account."
        >
          <Button label="Open in browser" onPress={() => openLink(url)} />
        </Card>
        <Button label="Sign out" kind="danger" onPress={() => setConfirming(true)} />
      </ScrollView>
      {isConfirming && (
        <Sheet title="Sign out?" onClose={() => setConfirming(false)}>
          <Label color="muted">
            This erases your messages from this device. Drafts and unsent messages will be lost.
          </Label>
          {!isLive && (
            <Label color="muted">
              You are offline, so notifications may continue until you revoke this session in your
              browser.
            </Label>
          )}
          <Button label="Sign out and erase" kind="danger" onPress={onSignOut} />
        </Sheet>
      )}
    </Screen>
  );
}

function Card({ title, text, children }: { title: string; text: string; children: ReactNode }) {
  return (
    <View style={{ padding: 16, gap: 4, borderRadius: 16, backgroundColor: useColors().field }}>
      <Label size="title">{title}</Label>
      <Label color="muted">{text}</Label>
      {children}
    </View>
  );
}
