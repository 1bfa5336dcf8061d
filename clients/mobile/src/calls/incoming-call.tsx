/** Shows a ringing call above the current screen. The app cannot answer it, so it offers the browser. */
import { type Calls, type CallState, openCalls } from '@parley/sdk/calls';
import { formatConversationLink } from '@parley/sdk/portable/messages/conversation-link';
import { useClient, useInfo, useMe, useStore } from '@parley/sdk/react';
import { useEffect, useState } from 'react';
import { AccessibilityInfo, StyleSheet, View } from 'react-native';
import { SafeAreaView } from 'react-native-safe-area-context';
import { Avatar, useName } from '../account/avatar.tsx';
import { useSession } from '../account/session-context.ts';
import { useTitle } from '../account/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { Button, IconButton, Label, openLink } from '../ui/controls.tsx';
import { useColors } from '../ui/theme.ts';

const DISMISSED_MAX = 20;

export function IncomingCall() {
  const calls = useCalls();
  const [dismissed, setDismissed] = useState<readonly string[]>([]);
  const call = useStore(calls?.running)?.find(
    ({ ring, callId }) => ring === 'ringing' && !dismissed.includes(callId),
  );
  if (calls === undefined || call === undefined) return null;
  const dismiss = (): void => setDismissed([call.callId, ...dismissed].slice(0, DISMISSED_MAX));
  const decline = (): void => {
    dismiss();
    // If this fails, the caller sees an unanswered call.
    calls.decline(call).catch(() => undefined);
  };
  return <CallCard key={call.callId} call={call} onDecline={decline} onIgnore={dismiss} />;
}

function useCalls(): Calls | undefined {
  const client = useClient();
  const isGuest = useMe().kind === 'guest';
  const isEnabled = useStore(client.features)?.has('calls') === true && !isGuest;
  const [calls, setCalls] = useState<Calls>();
  useEffect(() => {
    const opened = isEnabled ? openCalls(client) : undefined;
    setCalls(opened);
    return () => opened?.close();
  }, [client, isEnabled]);
  return calls;
}

interface CallCardProps {
  readonly call: CallState;
  readonly onDecline: () => void;
  readonly onIgnore: () => void;
}

/** The card is not modal, so it neither interrupts typing nor competes with an open sheet. */
function CallCard({ call, onDecline, onIgnore }: CallCardProps) {
  const { conversationId, callerUserId, video = false } = call;
  const { surface, accent } = useColors();
  const { url } = useSession();
  const info = useInfo(useClient().conversation(conversationId));
  const title = useTitle(info);
  const name = useName(callerUserId);
  const status = strings.call.incomingFrom(name || strings.someone, video);
  useEffect(() => AccessibilityInfo.announceForAccessibility(status), [status]);
  return (
    <SafeAreaView edges={['top', 'left', 'right']} style={styles.layer}>
      <View
        role="region"
        aria-label={strings.call.incoming}
        style={[styles.card, { backgroundColor: surface, borderColor: accent }]}
      >
        <View style={styles.head}>
          <Avatar id={callerUserId} peer={callerUserId} name={name} size={44} />
          <View style={{ flex: 1 }}>
            <Label size="title" numberOfLines={3}>
              {status}
            </Label>
            {info.kind === 'group' && (
              <Label size="small" color="muted" numberOfLines={1}>
                {title}
              </Label>
            )}
          </View>
          <IconButton icon="close" label={strings.call.ignore} onPress={onIgnore} />
        </View>
        <Label color="muted" style={{ fontSize: 15 }}>
          {strings.answerInBrowser(info.encrypted)}
        </Label>
        <View style={styles.buttons}>
          <View style={styles.button}>
            <Button kind="danger" label={strings.call.decline} onPress={onDecline} />
          </View>
          <View style={styles.button}>
            <Button
              kind="primary"
              label={strings.openInBrowser}
              onPress={() => openLink(`${url}/${formatConversationLink(conversationId)}`)}
            />
          </View>
        </View>
      </View>
    </SafeAreaView>
  );
}

const styles = StyleSheet.create({
  layer: { position: 'absolute', top: 0, start: 0, end: 0, pointerEvents: 'box-none' },
  card: {
    margin: 8,
    padding: 16,
    gap: 12,
    borderRadius: 20,
    borderWidth: 1,
    boxShadow: '0 6px 24px #00000055',
  },
  head: { flexDirection: 'row', alignItems: 'center', gap: 12 },
  buttons: { flexDirection: 'row', flexWrap: 'wrap', gap: 8 },
  button: { flexGrow: 1, maxWidth: '100%' },
});
