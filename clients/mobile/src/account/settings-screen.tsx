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
import { strings } from '../i18n/strings.ts';

interface SettingsProps {
  readonly pushStatus: PushStatus | undefined;
  readonly onBack: () => void;
  readonly onSignOut: () => void;
}

const PUSH_TEXTS: Readonly<Record<PushStatus, string>> = {
  on: strings.pushOn,
  denied: strings.pushDenied,
  unsupported: strings.pushUnsupported,
  failed: strings.pushFailed,
};

export function SettingsScreen({ pushStatus, onBack, onSignOut }: SettingsProps) {
  const { url } = useSession();
  const me = useMe();
  const isLive = useConnection().phase === 'live';
  const [isConfirming, setConfirming] = useState(false);
  return (
    <Screen>
      <Header title={strings.settings} onBack={onBack} />
      <ScrollView contentContainerStyle={{ padding: 16, gap: 16 }}>
        <View style={{ alignItems: 'center', gap: 6, padding: 12 }}>
          <Avatar id={me.userId} name={getName(me)} picture={me.pictureMediaId} size={88} />
          <Label size="large">{getName(me)}</Label>
          <Label color="muted">{new URL(url).host}</Label>
        </View>
        <Card
          title={strings.notifications}
          text={pushStatus ? PUSH_TEXTS[pushStatus] : strings.waitingForAConnection}
        >
          {pushStatus === 'denied' && (
            <Button
              label={strings.openSystemSettings}
              onPress={() => void Linking.openSettings()}
            />
          )}
        </Card>
        <Card title={strings.notAvailableInThisApp} text={strings.missingFeatures}>
          <Button label={strings.openInBrowser} onPress={() => openLink(url)} />
        </Card>
        <Button label={strings.signOut} kind="danger" onPress={() => setConfirming(true)} />
      </ScrollView>
      {isConfirming && (
        <Sheet title={strings.askSignOut} onClose={() => setConfirming(false)}>
          <Label color="muted">{strings.signOutWarning}</Label>
          {!isLive && <Label color="muted">{strings.signOutOffline}</Label>}
          <Button label={strings.signOutAndErase} kind="danger" onPress={onSignOut} />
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
