/** The user's saved messages. Each row reads its message with the user's current access. */
import type { SavedMessage } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useEffect, useMemo, useRef, useState } from 'react';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useLayout } from '@parley/react/internal/ui/layout.ts';
import { openConversation } from '../navigation/route.ts';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { useIsReadOnly, useName, useTitle } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { PlaceName, StoredMessage } from '../excerpts/message-item.tsx';
import { getFirstName } from '@parley/react/internal/text/names.ts';
import { QuoteText } from '@parley/react/internal/markup/inline-text.tsx';
import { useUserData } from '@parley/react/internal/user-data/slots.tsx';

const SHOWN_AT_ONCE = 30;

export function SavedList(): ReactNode {
  const saved = useUserData()?.data.saved;
  const messages = useStore(saved);
  const isReadOnly = useIsReadOnly();
  const box = useRef<HTMLDivElement>(null);
  const [count, setCount] = useState(SHOWN_AT_ONCE);
  const remove = ({ conversationId, sequence }: SavedMessage, button: HTMLElement): void => {
    (button.closest('li')?.nextElementSibling?.querySelector('button') ?? box.current)?.focus();
    saved?.set(conversationId, sequence, false);
  };
  return (
    <div className="saved-list" ref={box} tabIndex={-1}>
      {!messages?.length && (
        <p className="list-note" role="status">
          {messages ? strings.noSaved : strings.loading}
        </p>
      )}
      <ul>
        {messages?.slice(0, count).map((message) => (
          <li key={`${message.conversationId}/${message.sequence}`}>
            <SavedRow {...message} />
            <button
              type="button"
              className="icon-button saved-mark"
              title={strings.removeFromLater}
              aria-label={strings.removeFromLater}
              disabled={isReadOnly}
              onClick={(e) => remove(message, e.currentTarget)}
            >
              <Icon name="bookmark" size={18} />
            </button>
          </li>
        ))}
      </ul>
      {messages && count < messages.length && (
        <button
          type="button"
          className="link-button"
          onClick={() => setCount(count + SHOWN_AT_ONCE)}
        >
          {strings.moreMessages}
        </button>
      )}
    </div>
  );
}

function SavedRow({ conversationId, sequence, saveTimeMs }: SavedMessage): ReactNode {
  const client = useClient();
  const conversation = useMemo(() => client.conversation(conversationId), [client, conversationId]);
  const info = useStore(conversation.info);
  const title = useTitle(conversation);
  const isGroup = info.kind === 'group';
  const isReadable =
    info.onServer && sequence >= info.first && !(isGroup && info.role === undefined);
  const quote = useStore(isReadable ? conversation.quote(sequence) : undefined);
  const saved = useUserData()?.data.saved;
  const shouldRemove = !useIsReadOnly() && quote?.expired === true;
  useEffect(() => {
    if (shouldRemove) saved?.set(conversationId, sequence, false);
  }, [saved, conversationId, sequence, shouldRemove]);
  const sender = useName(quote?.sender);
  const senderName =
    quote?.sender === client.me.get().userId ? strings.youName : isGroup && getFirstName(sender);
  const { formatShort } = useTimes();
  if (useLayout() === 'workspace' && isReadable)
    return (
      <StoredMessage
        conversation={conversation}
        sequence={sequence}
        context={
          <>
            · <PlaceName conversation={conversation} />
          </>
        }
        onOpen={() => openConversation(conversationId, sequence)}
      />
    );
  return (
    <button
      type="button"
      className="list-row"
      disabled={!isReadable}
      onClick={() => openConversation(conversationId, sequence)}
    >
      <FlagAvatar
        picture={info.picture}
        id={isGroup ? info.id : (info.peer ?? info.id)}
        name={title}
        group={isGroup}
        channel={info.channel}
      />
      <span className="name">
        <span className="clip" dir="auto">
          {title}
        </span>
      </span>
      <span className="when">{formatShort(saveTimeMs)}</span>
      <span className="preview clip" dir="auto">
        {senderName && (
          <>
            <bdi>{senderName}</bdi>:{' '}
          </>
        )}
        {quote === undefined || (quote.key === undefined && !quote.deleted) ? (
          <i data-pending={isReadable}>{strings.savedUnavailable}</i>
        ) : (
          <QuoteText quote={quote} />
        )}
      </span>
    </button>
  );
}
