/** The delivery status of the user's own message. */
import type { SendState, Store } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import { View } from 'react-native';
import { Icon } from '../ui/icon.tsx';

const RECEIPTS = {
  SENDING: ['Sending', 'clock', 'muted'],
  SENT: ['Sent', 'check', 'muted'],
  STORED: ['Sent', 'check', 'muted'],
  DELIVERED: ['Delivered', 'checks', 'muted'],
  READ: ['Read', 'checks', 'read'],
  FAILED: ['Not sent', 'alert', 'danger'],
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
