/** Centered lines between messages: dates, and changes to the conversation. */
import type { ServiceRow } from '@parley/sdk';
import { describeServiceRow, getNamedUsers, useUsers } from '@parley/sdk/internal';
import { useMe } from '@parley/sdk/react';
import { View } from 'react-native';
import { getName } from '../account/avatar.tsx';
import { strings } from '../i18n/strings.ts';
import { Label } from '../ui/controls.tsx';
import { useColors } from '../ui/theme.ts';
import { formatTimer } from '../ui/time.ts';

export function Line({ text }: { text: string }) {
  return (
    <Label
      size="small"
      color="muted"
      style={{ textAlign: 'center', paddingHorizontal: 32, paddingVertical: 7 }}
    >
      {text}
    </Label>
  );
}

export function Divider({ text }: { text: string }) {
  const rule = (
    <View style={{ flex: 1, height: 1, backgroundColor: useColors().accent, opacity: 0.4 }} />
  );
  return (
    <View style={{ flexDirection: 'row', alignItems: 'center', gap: 10, padding: 12 }}>
      {rule}
      <Label size="small" color="accent" style={{ flexShrink: 1, fontWeight: '600' }}>
        {text}
      </Label>
      {rule}
    </View>
  );
}

export function ServiceLine({ row, isChannel }: { row: ServiceRow; isChannel: boolean }) {
  const me = useMe().userId;
  const ids = getNamedUsers(row);
  const users = useUsers(ids);
  const nameOf = (id: string): string =>
    id === me ? strings.you : getName(users[ids.indexOf(id)]);
  return <Line text={describeServiceRow(row, { strings, nameOf, formatTimer }, isChannel)} />;
}
