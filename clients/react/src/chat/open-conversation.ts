/** The state that a conversation's timeline and composer share, even if the host renders them far apart. */
import type { Conversation, Timeline } from '@parley/sdk';
import { type RefObject, useLayoutEffect, useState } from 'react';
import { ValueStore } from '../ui/value-store.ts';

export interface OpenConversation {
  readonly conversation: Conversation;
  readonly timeline: Timeline;
  readonly field: RefObject<HTMLTextAreaElement | null>;
  /** The number of messages that the user has sent since the timeline opened. */
  readonly sends: ValueStore<number>;
  users: number;
}

const OPTIONS = {
  hideThreadReplies: true,
  hideBackendUpdates: true,
  collapseUnreadable: true,
  keepOpen: true,
};
const opened = new WeakMap<Conversation, OpenConversation>();

/** Returns undefined until the component has mounted. React may discard a render, which would leave its timeline open. */
export function useOpenedConversation(conversation: Conversation): OpenConversation | undefined {
  const [state, setState] = useState<OpenConversation>();
  useLayoutEffect(() => {
    const open = opened.get(conversation) ?? {
      conversation,
      timeline: conversation.timeline('first-unread', OPTIONS),
      field: { current: null },
      sends: new ValueStore(0),
      users: 0,
    };
    opened.set(conversation, open);
    open.users += 1;
    setState(open);
    return () => {
      open.users -= 1;
      if (open.users > 0) return;
      opened.delete(conversation);
      open.timeline.close();
    };
  }, [conversation]);
  return state?.conversation === conversation ? state : undefined;
}
