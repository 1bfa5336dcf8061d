/** Completes a message's recorded deliveries from the current read markers and unread states. */
import { encodeUuid } from '../../core/ids.ts';
import { getSenderUuid } from './candidates.ts';
import { findMember, type FetchedNotice } from './notice-fetcher.ts';
import type { Ledger, TracedDelivery } from './push-tables.ts';
import { isUnread } from './relevance.ts';
import { NOT_NOTIFIED, type UnreadStore } from './unread-store.ts';

/** `found` is a notice with only the traced message. */
export async function completeTrace(
  { tables, unread }: { readonly tables: Ledger; readonly unread: UnreadStore },
  recorded: readonly TracedDelivery[],
  found: FetchedNotice | undefined,
): Promise<readonly TracedDelivery[]> {
  const message = found?.notice.messages[0];
  if (found === undefined || message === undefined) return recorded;
  const [{ conversation, notice }, { sequence, timeMs }] = [found, message];
  const users = notice.members
    .flatMap(({ user, historyFrom }) => (historyFrom <= sequence ? encodeUuid(user) : []))
    .filter((user) => user !== getSenderUuid(message));
  const people = await tables.people(users);
  const members = [...people.keys()].map((user) => ({ user, conversation }));
  // Operators need the recorded deliveries most while Redis is unavailable.
  const states = await unread.load(members).catch((error: unknown) => {
    if (recorded.length === 0) throw error;
    return undefined;
  });
  if (states === undefined) return recorded;
  const notified = new Map(states.map((state) => [state.user, state.notified]));
  const byDevice = new Map(recorded.map((one) => [one.device, one]));
  for (const { user, targets } of people.values()) {
    const member = findMember(found, user);
    const isRead = member !== undefined && !isUnread(notice, message, member);
    const { shown, through } = notified.get(user) ?? NOT_NOTIFIED;
    for (const { device, provider } of targets) {
      const known = byDevice.get(device);
      if (known?.state === 'taken' && isRead) byDevice.set(device, { ...known, state: 'read' });
      if (known !== undefined) continue;
      let [state, what] = ['waiting', 'no decision is recorded'];
      if (isRead) [state, what] = ['dropped', 'read, and no notification is recorded'];
      else if (shown[device]?.includes(sequence))
        [state, what] = ['taken', 'sent, and no failure is recorded'];
      else if (sequence <= through)
        [state, what] = ['dropped', 'skipped or superseded, and no reason is recorded'];
      const delivery = { device, conversation, sequence, kind: 'message', user, timeMs } as const;
      byDevice.set(device, {
        ...delivery,
        provider,
        state,
        dueMs: undefined,
        log: [{ atMs: timeMs, what }],
      });
    }
  }
  return [...byDevice.values()];
}
