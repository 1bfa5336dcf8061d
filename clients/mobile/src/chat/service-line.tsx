/** Centered lines between messages: dates, and changes to the conversation. */
import type { ServiceRow } from '@parley/sdk';
import { useName } from '../account/avatar.tsx';
import { Label } from '../ui/controls.tsx';

const MEMBER_CHANGES = {
  added: 'joined',
  joined: 'joined',
  left: 'left',
  removed: 'left',
  role: 'got a new role',
};

export function Line({ text }: { text: string }) {
  return (
    <Label size="small" color="muted" style={{ textAlign: 'center', padding: 10 }}>
      {text}
    </Label>
  );
}

export function ServiceLine({ row }: { row: ServiceRow }) {
  const name = useName(
    row.member?.userIds?.[0] ?? row.created?.by ?? row.timer?.by ?? row.encryptedBy,
  );
  return <Line text={describeChange(row, name)} />;
}

function describeChange(
  { created, member, timer, encryptedBy, update }: ServiceRow,
  name: string,
): string {
  if (created) return `${name} started the conversation`;
  if (encryptedBy) return `${name} turned on end-to-end encryption`;
  if (timer)
    return `${name} ${timer.durationMs > 0 ? 'set a timer for' : 'turned off'} disappearing messages`;
  if (member?.change) {
    const others = (member.userIds?.length ?? 1) - 1;
    return `${name}${others > 0 ? ` and ${others} more` : ''} ${MEMBER_CHANGES[member.change]}`;
  }
  return update?.name ? `The group was renamed to ${update.name}` : 'The conversation was updated';
}
