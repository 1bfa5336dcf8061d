/** The prompts in the chat list and in a chat that keep encryption from weakening unnoticed. */
import type { Conversation } from '@parley/sdk';
import {
  findWaitingDevices,
  isRecoveryReminderDue,
  isRecoveryUnsaved,
  setRecoveryUnsaved,
  usePendingRotation,
  usePolling,
  usePreferences,
  useRecoveryLoss,
  useUnlockIfUnused,
  wouldStartPlaintext,
} from '@parley/sdk/internal';
import { useClient, useConnection, useInfo, useMe, useStore } from '@parley/sdk/react';
import { useIsFocused } from '@react-navigation/native';
import { type ReactNode, useCallback } from 'react';
import { StyleSheet, View } from 'react-native';
import { useName } from '../account/avatar.tsx';
import { useSession } from '../account/session-context.ts';
import { strings } from '../i18n/strings.ts';
import { useRoutes } from '../routes.ts';
import { Button, IconButton, Label } from '../ui/controls.tsx';
import { useColors } from '../ui/theme.ts';
import { explainPlaintext } from './rows.tsx';
import { useEncryption, useHasEncryptedChats } from './use-encryption.ts';

/** The server does not push link requests. The check is faster while the prompt is visible, so that it leaves promptly. */
const LINK_CHECK_MS = { hidden: 30_000, shown: 3_000 };
const DISMISSED_MAX = 200;
const REMINDER = 'recovery-dismissed-at';

const STEPS = { unlock: strings.unlock, link: strings.reviewDevice, recovery: strings.makeCode };

export function AccountNotice() {
  const { phase, hasRecovery, recoveryProblem } = useEncryption();
  const hasChats = useHasEncryptedChats();
  const [isDismissed, dismiss] = useDismissals();
  const device = useLinkRequests().find(({ deviceId }) => !isDismissed(deviceId));
  const preferences = usePreferences();
  // The rotation also resumes after a reconnection.
  usePendingRotation(useSession().e2ee, useConnection().phase === 'live' ? preferences : undefined);
  const { userId } = useMe();
  const navigation = useRoutes();
  const isFocused = useIsFocused();
  useRecoveryLoss(useSession().e2ee, preferences, (isRequired) => {
    // A loss that the user did not cause must not interrupt another screen.
    if (isRequired || isFocused) navigation.push('encryption', { step: 'recovery', isRequired });
  });
  if (phase === 'locked' && hasChats) return <Notice text={strings.unlockWhy} step="unlock" />;
  if (phase !== 'ready') return null;
  const onIgnore = (): void =>
    device ? dismiss(device.deviceId) : preferences?.setItem(REMINDER, String(Date.now()));
  const isDue = preferences && isRecoveryReminderDue(preferences.getItem(REMINDER), Date.now());
  return (
    <>
      {device && (
        <Notice text={strings.deviceWantsLink(device.name)} step="link" onDismiss={onIgnore} />
      )}
      {recoveryProblem === 'invalidated' && (
        <Notice text={`${strings.codeEnded} ${strings.codeEndedMore}`} step="recovery" />
      )}
      {hasRecovery && preferences && isRecoveryUnsaved(preferences, userId) && (
        <Notice
          text={strings.recoveryUnsaved}
          step="recovery"
          onDismiss={() => setRecoveryUnsaved(preferences, userId, false)}
        />
      )}
      {!device && !recoveryProblem && !hasRecovery && hasChats && isDue && (
        <Notice text={strings.askRecovery} step="recovery" onDismiss={onIgnore} />
      )}
    </>
  );
}

/** On a server that encrypts new DMs, explains why this DM waits, or has no encryption. */
export function ChatNotice({ conversation }: { conversation: Conversation }) {
  const info = useInfo(conversation);
  const { phase } = useEncryption();
  const { e2ee } = useSession();
  const name = useName(info.peer);
  const [isDismissed, dismiss] = useDismissals();
  const isAutomatic = useStore(useClient().features)?.has('encryption') === true;
  const isPlain = isAutomatic && info.kind === 'direct' && !info.encrypted;
  const needsKeys = isPlain && !info.onServer && !info.plainBecause && phase === 'locked';
  const isUnlocking = useUnlockIfUnused(needsKeys ? e2ee : undefined);
  if (needsKeys && !isUnlocking) return <Notice text={strings.linkToStart} step="unlock" />;
  if (!isPlain || (info.plainBecause ?? 'optional') === 'optional') return null;
  if (wouldStartPlaintext(info)) return <Notice text={explainPlaintext(info, name)} />;
  return isDismissed(info.id) ? null : (
    <Notice text={strings.startedUnencrypted} onDismiss={() => dismiss(info.id)} />
  );
}

/** The chat stays usable, because its unencrypted history is readable and replies wait for the keys. */
export function ChatGate(props: { conversation: Conversation; children: ReactNode }) {
  const { encrypted } = useInfo(props.conversation);
  const { phase } = useEncryption();
  return (
    <>
      {encrypted && phase === 'locked' && <Notice text={strings.lockedHere} step="unlock" />}
      {encrypted && phase === 'off' && <Notice text={strings.cannotReadEncrypted} />}
      {props.children}
    </>
  );
}

function Notice(props: { text: string; step?: keyof typeof STEPS; onDismiss?: () => void }) {
  const { text, step, onDismiss } = props;
  const navigation = useRoutes();
  return (
    <View style={[styles.notice, { backgroundColor: useColors().highlight }]}>
      <View style={styles.line}>
        <Label
          role="alert"
          size="small"
          color="warning"
          style={[styles.text, step && styles.aboveButton]}
        >
          {text}
        </Label>
        {onDismiss && <IconButton icon="close" label={strings.hints.dismiss} onPress={onDismiss} />}
      </View>
      {step && (
        <Button label={STEPS[step]} onPress={() => navigation.navigate('encryption', { step })} />
      )}
    </View>
  );
}

/** Everything counts as dismissed until the list is loaded, so that no dismissed prompt flashes. */
function useDismissals(): [isDismissed: (id: string) => boolean, dismiss: (id: string) => void] {
  const preferences = usePreferences();
  const ids = preferences?.getItem('dismissed')?.split(' ') ?? [];
  return [
    (id) => preferences === undefined || ids.includes(id),
    (id) => preferences?.setItem('dismissed', [...ids, id].slice(-DISMISSED_MAX).join(' ')),
  ];
}

function useLinkRequests() {
  const { client, e2ee, foreground } = useSession();
  const [isDismissed] = useDismissals();
  const conditions = [
    useStore(foreground),
    useIsFocused(),
    useEncryption().phase === 'ready',
    useConnection().phase === 'live',
  ];
  const load = useCallback(async () => e2ee && findWaitingDevices(client, e2ee), [client, e2ee]);
  const poll = usePolling(conditions.every(Boolean) ? load : undefined, (devices) =>
    devices?.some(({ deviceId }) => !isDismissed(deviceId))
      ? LINK_CHECK_MS.shown
      : LINK_CHECK_MS.hidden,
  );
  return poll?.value ?? [];
}

const styles = StyleSheet.create({
  notice: { alignItems: 'flex-end' },
  line: { flexDirection: 'row', alignItems: 'flex-start', alignSelf: 'stretch' },
  text: { flex: 1, paddingVertical: 12, paddingHorizontal: 16 },
  aboveButton: { paddingBottom: 0 },
});
