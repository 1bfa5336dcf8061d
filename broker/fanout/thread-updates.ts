/** Sends a changed thread's summary to connected members, each with their own marker and unread count. */
import type { ConversationView, ThreadChange } from '../conversation/contract.ts';
import { getFollowerState, listFollowers, summarizeReplies } from '../conversation/thread-state.ts';
import type { Planner, PushOrigin } from './planner.ts';

export function sendThreadUpdates(
  planner: Planner,
  origin: PushOrigin,
  view: ConversationView,
  change: ThreadChange,
): void {
  const { root, state } = change;
  const shared = { is: 'thread', root, head: view.head, ...summarizeReplies(state) } as const;
  // Members without any state in the thread share one record, which matters in large groups.
  const bystanders: Uint8Array[] = [];
  for (const user of listAudience(view, change)) {
    const me = planner.isConnected(user) ? view.me(user) : undefined;
    if (me === undefined || root < me.historyFrom || me.hidden.includes(root)) continue;
    const slot = view.findSlot(user);
    if (state.members.has(slot)) {
      const payload = { ...shared, ...getFollowerState(state, slot, new Set(me.hidden)) };
      planner.sendReceipts(origin, view.conversation, { users: [user], payload });
    } else bystanders.push(user);
  }
  const payload = { ...shared, following: false, readThrough: 0, unreadCount: 0 };
  planner.sendReceipts(origin, view.conversation, { users: bystanders, payload });
}

function listAudience(view: ConversationView, { audience, state }: ThreadChange): Uint8Array[] {
  // A root's author expects to follow from the first reply, so members who opted out before it need a correction.
  if (audience === 'followers' && state.replies.length === 1)
    return [...state.members.values()].map(({ user }) => user);
  if (audience === 'followers') return listFollowers(state).map(([, { user }]) => user);
  if (audience !== 'readers') return [audience];
  const users: Uint8Array[] = [];
  view.forEachMember((user) => {
    users.push(user.slice());
    return true;
  });
  return users;
}
