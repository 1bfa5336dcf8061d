import type { Conversation } from '@parley/sdk';
import { useClient } from '@parley/sdk/react';
import { type ReactNode, useState } from 'react';
import { useRoot } from '../ui/host.ts';
import { HostOverride } from '../ui/host-override.tsx';
import { ConversationView, type ViewOptions } from './conversation-view.tsx';
import { InboxView, type ListOptions } from './inbox.tsx';
import { type ConversationRef, Resolved, useResolved } from './resolve-conversation.tsx';
import { type BoxProps, Surface } from './surface.tsx';
import { useIsNarrow } from './use-is-narrow.ts';

export interface ChatProps extends BoxProps, ListOptions, Pick<ViewOptions, 'renderHeader'> {
  /** Opens this conversation at first, and whenever the value changes. */
  readonly conversation?: ConversationRef | undefined;
  /** Called when the user opens a conversation, or returns to the inbox. */
  readonly onSelect?: ((conversation: Conversation | undefined) => void) | undefined;
}

const TWO_PANES_PX = 640;

/** An inbox beside the open conversation. If there is little room, one of them is shown at a time. */
export function Chat(props: ChatProps): ReactNode {
  return (
    <Surface {...props} size="fill">
      <Panes {...props} />
    </Surface>
  );
}

function Panes(props: ChatProps): ReactNode {
  const client = useClient();
  const root = useRoot();
  const [isNarrow, measure] = useIsNarrow(TWO_PANES_PX);
  const wanted =
    typeof props.conversation === 'object' ? props.conversation.id : props.conversation;
  const [state, setState] = useState({ wanted, open: wanted, isChosen: false });
  const { open } = state;
  const { conversation: shown } = useResolved(open);
  if (state.wanted !== wanted) {
    // When the host passes the selection back as a key, the conversation stays mounted.
    const isShown = wanted !== undefined && wanted === shown?.info.get().key;
    setState({ ...state, wanted, open: isShown ? open : wanted });
  }
  const select = (conversation: Conversation | undefined): void => {
    setState({ wanted, open: conversation?.id, isChosen: true });
    props.onSelect?.(conversation);
  };
  const back = (): void => {
    const row = root.querySelector<HTMLElement>('.list-row[aria-current]');
    select(undefined);
    requestAnimationFrame(() => row?.focus());
  };
  return (
    <div
      className="panes"
      data-only={isNarrow ? (open ? 'conversation' : 'list') : undefined}
      ref={measure}
    >
      <InboxView {...props} selected={open} onSelect={select} hasStatus={!open} />
      <HostOverride openConversation={(id) => select(client.conversation(id))}>
        <Resolved conversation={open} onBack={isNarrow ? back : undefined}>
          {(conversation) => (
            <ConversationView
              conversation={conversation}
              renderHeader={props.renderHeader}
              autoFocus={state.isChosen}
              onBack={isNarrow ? back : undefined}
            />
          )}
        </Resolved>
      </HostOverride>
    </div>
  );
}
