/** Centered lines between messages: dates, and changes to the conversation. */
import type { ServiceRow } from '@parley/sdk';
import { useName } from '../account/avatar.tsx';
import { Label } from '../ui/controls.tsx';
import { strings } from '../i18n/strings.ts';

const MEMBER_CHANGES = {
  added: strings.joined,
  joined: strings.joined,
  left: strings.left,
  removed: strings.left,
  role: strings.roleChanged,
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
  if (created) return strings.started(name);
  if (encryptedBy) return strings.turnedOnEncryption(name);
  if (timer) return strings.timerChanged(name, timer.durationMs > 0);
  if (member?.change) {
    const others = (member.userIds?.length ?? 1) - 1;
    return MEMBER_CHANGES[member.change](name, others);
  }
  return update?.name ? strings.renamed(update.name) : strings.theConversationWasUpdated;
}
