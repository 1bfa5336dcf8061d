/** Decides whether a message opens in the main timeline or in its thread. */
import type { Conversation, Row, Timeline } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import { useEffect, useState } from 'react';
import { type Host, useHost } from '../ui/host.ts';
import type { HasFeature } from '@parley/sdk/internal';

interface ThreadContext {
  readonly conversation: Conversation;
  readonly offers: HasFeature;
  readonly host: Host;
}

/** Returns the handler for "Reply in thread", or undefined if the action does not apply to the row. */
export function getThreadOpener(
  row: Row | undefined,
  { conversation, offers, host: { openThread } }: ThreadContext,
): (() => void) | undefined {
  const info = conversation.info.get();
  if (row?.is !== 'message' || row.deleted || conversation.threadRoot || !offers('threads', info))
    return undefined;
  const root = row.threadRoot ?? row.sequence ?? 0;
  if (root < info.first) return undefined;
  return openThread && (() => openThread(conversation.id, root));
}

/** Returns a function that jumps to a message. It loads the message first, to find out whether it is a thread reply. */
export function useShowMessage(
  { conversation, timeline }: { readonly conversation: Conversation; readonly timeline: Timeline },
  jump: (sequence: number) => void,
): (sequence: number) => void {
  const { openThread } = useHost();
  const [target, setTarget] = useState(0);
  const quote = useStore(target > 0 ? conversation.quote(target) : undefined);
  useEffect(() => {
    if (quote?.key === undefined) return;
    setTarget(0);
    const { sequence, threadRoot = 0 } = quote;
    if (threadRoot < timeline.get().first) jump(sequence);
    else openThread?.(conversation.id, threadRoot, sequence);
  }, [quote, conversation, timeline, jump, openThread]);
  return conversation.threadRoot ? jump : setTarget;
}
