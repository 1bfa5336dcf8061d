/** The notices in a chat about messages that this device, or a recipient, cannot read. */
import type { Conversation, Row, WaitingRow } from '@parley/sdk';
import {
  describeUnreadable,
  explainUnreadable,
  type LockedRecipient,
  useLockedRecipients,
} from '@parley/sdk/internal';
import { useInfo, useMe } from '@parley/sdk/react';
import { StyleSheet, View } from 'react-native';
import { useName } from '../account/avatar.tsx';
import { strings } from '../i18n/strings.ts';
import { Label } from '../ui/controls.tsx';
import { useColors } from '../ui/theme.ts';
import { useEncryption } from './use-encryption.ts';

export function UnreadableLine(props: { conversation: Conversation; row: WaitingRow }) {
  const { phase } = useEncryption();
  const reader = { ...useInfo(props.conversation), me: useMe().userId, phase };
  return (
    <View style={[styles.box, { backgroundColor: useColors().incoming }]}>
      <Label size="small" color="muted" style={styles.text}>
        {describeUnreadable(explainUnreadable(props.row, reader), strings)}
      </Label>
    </View>
  );
}

export function LockedRecipients(props: { conversation: Conversation; rows: readonly Row[] }) {
  const recipients = useLockedRecipients(props.conversation, props.rows);
  return recipients.map((recipient) => <Recipient key={recipient.userId} {...recipient} />);
}

function Recipient({ userId, isStranded }: LockedRecipient) {
  const name = useName(userId);
  return (
    <View style={[styles.box, { backgroundColor: useColors().highlight }]}>
      <Label role="alert" size="small" color="warning" style={styles.text}>
        {isStranded ? strings.hints.stranded(name) : strings.hints.locked(name)}
      </Label>
    </View>
  );
}

const styles = StyleSheet.create({
  box: { alignSelf: 'center', maxWidth: '86%', marginVertical: 7, padding: 12, borderRadius: 12 },
  text: { textAlign: 'center' },
});
