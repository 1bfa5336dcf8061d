/** A link to a conversation or one of its messages. It reads the message with the user's current access. */
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useMemo } from 'react';
import { FlagAvatar } from '../art/flag.tsx';
import { useHost } from '../ui/host.ts';
import { useTitle } from '../names/use-title.ts';
import { describeReason } from '../text/reason-text.ts';
import { QuoteText } from '../markup/inline-text.tsx';

interface PointerProps {
  readonly conversationId: string;
  readonly sequence?: number | undefined;
  readonly isActive?: boolean;
  readonly hasAvatar?: boolean;
}

export function MessagePointer({
  conversationId,
  sequence,
  isActive = true,
  hasAvatar = false,
}: PointerProps): ReactNode {
  const client = useClient();
  const conversation = useMemo(() => client.conversation(conversationId), [client, conversationId]);
  const { role, onServer, kind, peer, picture, channel } = useStore(conversation.info);
  const isReadable = onServer && (kind !== 'group' || role !== undefined);
  const quote = useStore(sequence && isReadable ? conversation.quote(sequence) : undefined);
  const title = useTitle(conversation);
  const { openConversation } = useHost();
  return (
    <button
      type="button"
      className="message-pointer"
      disabled={!onServer || openConversation === undefined}
      tabIndex={isActive ? 0 : -1}
      onClick={() => openConversation?.(conversationId, sequence)}
    >
      {hasAvatar && (
        <FlagAvatar
          id={peer ?? conversationId}
          name={title}
          group={kind === 'group'}
          channel={channel}
          picture={picture}
        />
      )}
      <b className="clip" dir="auto">
        {onServer ? title : describeReason('NOT_A_MEMBER')}
      </b>
      {quote && (
        <span className="clip" dir="auto">
          <QuoteText quote={quote} />
        </span>
      )}
    </button>
  );
}
