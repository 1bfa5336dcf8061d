/** Centered lines between messages: dates, and changes to the conversation. */
import type { ServiceRow } from '@parley/sdk';
import { describeServiceRow, getNamedUsers, splitTimer, useUsers } from '@parley/sdk/internal';
import { useMe } from '@parley/sdk/react';
import { getName } from '../account/avatar.tsx';
import { strings } from '../i18n/strings.ts';
import { Label } from '../ui/controls.tsx';

export function Line({ text }: { text: string }) {
  return (
    <Label size="small" color="muted" style={{ textAlign: 'center', padding: 10 }}>
      {text}
    </Label>
  );
}

export function ServiceLine({ row, isChannel }: { row: ServiceRow; isChannel: boolean }) {
  const me = useMe().userId;
  const ids = getNamedUsers(row);
  const users = useUsers(ids);
  const nameOf = (id: string): string =>
    id === me ? strings.you : getName(users[ids.indexOf(id)]);
  const formatTimer = (durationMs: number): string =>
    strings.timerLength(...splitTimer(durationMs));
  return <Line text={describeServiceRow(row, { strings, nameOf, formatTimer }, isChannel)} />;
}
