/** The delivery status of the user's own message. */
import type { SendState, Store } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import { View } from 'react-native';
import { Icon } from '../ui/icon.tsx';
import { strings } from '../i18n/strings.ts';

const RECEIPTS = {
  SENDING: [strings.sending, 'clock', 'muted'],
  SENT: [strings.sent, 'check', 'muted'],
  STORED: [strings.sent, 'check', 'muted'],
  DELIVERED: [strings.stateLines.DELIVERED, 'checks', 'muted'],
  READ: [strings.stateLines.READ, 'checks', 'read'],
  FAILED: [strings.notSentStatus, 'alert', 'danger'],
} as const;

export function Receipt({ state }: { state: Store<SendState> | undefined }) {
  const current = useStore(state);
  if (current === undefined) return null;
  const [label, icon, color] = RECEIPTS[current.is];
  return (
    <View accessible role="img" aria-label={label}>
      <Icon name={icon} color={color} size={16} />
    </View>
  );
}
