/** The public components that show one conversation, or a part of one. */
import type { Conversation as SdkConversation } from '@parley/sdk';
import type { ReactNode } from 'react';
import { ConversationBody } from '../chat/conversation-body.tsx';
import { HostOverride } from '../ui/host-override.tsx';
import { ThreadPanel as Thread } from '../chat/lazy-thread-panel.tsx';
import { useTitle } from '../names/use-title.ts';
import { ConnectionStatus, ConversationView, type ViewOptions } from './conversation-view.tsx';
import { ProblemBanner } from './problems.tsx';
import { type ConversationRef, Resolved } from './resolve-conversation.tsx';
import { type BoxProps, Surface } from './surface.tsx';

export interface ComposerProps extends BoxProps {
  readonly conversation: ConversationRef | undefined;
}

export interface ConversationProps extends ComposerProps, ViewOptions {}

/** A header, the timeline and the composer. Threads open beside them, or over them if there is little room. */
export function Conversation(props: ConversationProps): ReactNode {
  return (
    <Surface {...props} size="fill">
      <Resolved conversation={props.conversation} onBack={props.onBack}>
        {(conversation) => <ConversationView {...props} conversation={conversation} />}
      </Resolved>
    </Surface>
  );
}

export interface TimelineProps extends ComposerProps {
  /** Without it, threads cannot be opened. Pass the root to a `ThreadPanel`. */
  readonly onOpenThread?: ((root: number) => void) | undefined;
}

export function Timeline({ onOpenThread, ...props }: TimelineProps): ReactNode {
  return (
    <Surface {...props} size="fill">
      <HostOverride openThread={onOpenThread && ((_, root) => onOpenThread(root))}>
        <Resolved conversation={props.conversation}>
          {(conversation) => <Part conversation={conversation} only="timeline" />}
        </Resolved>
      </HostOverride>
    </Surface>
  );
}

export function Composer(props: ComposerProps): ReactNode {
  return (
    <Surface {...props} size="block">
      <Resolved conversation={props.conversation}>
        {(conversation) => <Part conversation={conversation} only="composer" />}
      </Resolved>
    </Surface>
  );
}

function Part(props: { conversation: SdkConversation; only: 'timeline' | 'composer' }): ReactNode {
  return (
    <div className="region region-main" data-part={props.only}>
      {props.only === 'composer' && <ProblemBanner />}
      <ConversationBody {...props} title={useTitle(props.conversation)} />
      {props.only === 'timeline' && <ConnectionStatus conversation={props.conversation} />}
    </div>
  );
}

export interface ThreadPanelProps extends ComposerProps {
  /** The sequence number of the thread's first message. */
  readonly root: number;
  readonly onClose: () => void;
}

export function ThreadPanel(props: ThreadPanelProps): ReactNode {
  return (
    <Surface {...props} size="fill">
      <Resolved conversation={props.conversation}>
        {(conversation) => (
          <>
            <Thread
              {...props}
              key={props.root}
              conversation={conversation}
              isFull={false}
              isEmbedded
            />
            <ProblemBanner />
          </>
        )}
      </Resolved>
    </Surface>
  );
}
