/** A conversation with its header and its open thread. */
import type { Conversation } from '@parley/sdk';
import { useClient } from '@parley/sdk/react';
import {
  createContext,
  type ReactNode,
  useCallback,
  useContext,
  useLayoutEffect,
  useRef,
  useState,
} from 'react';
import { Icon } from '../ui/icons.tsx';
import { ConversationBody } from '../chat/conversation-body.tsx';
import { ConversationMenu, type ConversationMenuHandle } from '../list/conversation-menu.tsx';
import { ConversationTitle } from '../chat/conversation-title.tsx';
import type { Host } from '../ui/host.ts';
import { HostOverride } from '../ui/host-override.tsx';
import { ThreadPanel } from '../chat/lazy-thread-panel.tsx';
import { useTitle } from '../names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { LiveRegion } from '../status/live-region.tsx';
import { StatusTab, useIsLate } from '../status/status-tab.tsx';
import { useChat } from './chat-provider.tsx';
import { ProblemBanner } from './problems.tsx';
import { Slotted } from './surface.tsx';
import { useIsNarrow } from './use-is-narrow.ts';

export interface ViewOptions {
  /** Adds a Back button to the header. */
  readonly onBack?: (() => void) | undefined;
  /** Replaces the picture and name in the header. */
  readonly renderHeader?: ((conversation: Conversation) => ReactNode) | undefined;
  /** Focuses the composer on mount, except on touch devices. */
  readonly autoFocus?: boolean | undefined;
}

type ViewProps = ViewOptions & { readonly conversation: Conversation };

const THREAD_BESIDE_PX = 760;

/** Notifies the bubble whether a conversation's header is shown, which then replaces the bubble's title bar. */
export const BubbleContext = createContext<((hasHeader: boolean) => void) | undefined>(undefined);

export function ConversationView(props: ViewProps): ReactNode {
  const { conversation } = props;
  const [root, setRoot] = useState<number>();
  const [link, setLink] = useState<{ sequence?: number | undefined }>({});
  const [isNarrow, measure] = useIsNarrow(THREAD_BESIDE_PX);
  const isCovered = isNarrow && root !== undefined;
  const onHeader = useContext(BubbleContext);
  useLayoutEffect(() => {
    onHeader?.(true);
    return () => onHeader?.(false);
  }, [onHeader]);
  const openThread = useCallback((_: string, next: number, sequence?: number) => {
    setRoot(next);
    setLink({ sequence });
  }, []);
  const watchLinks = useCallback<NonNullable<Host['watchLinks']>>(
    ({ threadRoot }, go) => {
      if (!threadRoot || !link.sequence) return;
      setLink({});
      go(link.sequence);
    },
    [link],
  );
  return (
    <HostOverride openThread={openThread} watchLinks={watchLinks}>
      <div
        className="conversation"
        data-covered={isCovered}
        data-framed={onHeader !== undefined}
        ref={measure}
      >
        <div className="region region-main">
          <Header {...props} />
          <ConversationBody
            conversation={conversation}
            title={useTitle(conversation)}
            isCovered={isCovered}
            autoFocus={props.autoFocus === true}
          />
          <ConnectionStatus conversation={conversation} />
        </div>
        {root !== undefined && (
          <ThreadPanel
            key={root}
            conversation={conversation}
            root={root}
            isFull={isCovered}
            isEmbedded
            onClose={() => setRoot(undefined)}
          />
        )}
      </div>
    </HostOverride>
  );
}

function Header({ conversation, onBack, renderHeader }: ViewProps): ReactNode {
  const menu = useRef<ConversationMenuHandle>(null);
  const custom = renderHeader?.(conversation);
  return (
    <div className="head">
      {onBack && (
        <button
          type="button"
          className="icon-button"
          aria-label={strings.backToList}
          onClick={onBack}
        >
          <Icon name="back" />
        </button>
      )}
      {custom ? (
        <div className="grow">
          <Slotted>{custom}</Slotted>
        </div>
      ) : (
        <ConversationTitle conversation={conversation} heading="h2" />
      )}
      <button
        type="button"
        className="icon-button"
        aria-label={strings.conversationActions}
        aria-haspopup="menu"
        onClick={(e) => menu.current?.open(conversation.id, e.currentTarget)}
      >
        <Icon name="more" />
      </button>
      <ConversationMenu ref={menu} />
    </div>
  );
}

/** The offline banner, and the announcements of the conversation's new messages. */
export function ConnectionStatus({ conversation }: { conversation?: Conversation }): ReactNode {
  const isLate = useIsLate(useClient());
  const { error } = useChat();
  return (
    <>
      {error ? <ProblemBanner /> : <StatusTab isLate={isLate} />}
      {conversation && <LiveRegion conversationId={conversation.id} />}
    </>
  );
}
