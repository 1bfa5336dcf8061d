/** A whole message outside its conversation, as the pages of the main pane list it. */
import type { Conversation, Message } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import { type MouseEvent, type ReactNode, useEffect, useState } from 'react';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { useName, useTitle } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { describeFile } from '@parley/react/internal/media/file-kind.ts';
import { FormattedText } from '@parley/react/internal/markup/formatted-text.tsx';
import { describeRemoval } from '@parley/react/internal/text/removal-text.ts';
import { getTextDirection } from '@parley/sdk/portable/text/text-direction';
import '../styles/pages.css';

interface MessageItemProps {
  readonly sender: string | undefined;
  /** Replaces the sender's name. */
  readonly name?: string | undefined;
  readonly timeMs: number | undefined;
  /** Shown after the time. */
  readonly context?: ReactNode;
  readonly isNew?: boolean;
  readonly children: ReactNode;
  readonly onOpen: () => void;
}

/** The header is the control that opens the message. A click elsewhere does too, except on a link or a selection. */
export function MessageItem(props: MessageItemProps): ReactNode {
  const { sender, timeMs, context, isNew = false, onOpen } = props;
  const senderName = useName(sender);
  const { formatShort } = useTimes();
  const onClick = ({ target, currentTarget }: MouseEvent): void => {
    // React also bubbles the events of dialogs that the text opens.
    const isInside = target instanceof Element && currentTarget.contains(target);
    if (isInside && !target.closest('a, button, dialog, [popover]') && getSelection()?.isCollapsed)
      onOpen();
  };
  return (
    <article className="message-item" data-new={isNew} onClick={onClick}>
      <FlagAvatar id={sender ?? ''} name={senderName} size="large" />
      <button type="button" className="item-head" onClick={onOpen}>
        <b>
          <bdi>{props.name || senderName || strings.someone}</bdi>
        </b>
        {timeMs !== undefined && <time> {formatShort(timeMs)}</time>}
        {context && <span> {context}</span>}
        {isNew && <span className="sr-only"> {strings.unread}</span>}
      </button>
      <div className="item-body">{props.children}</div>
    </article>
  );
}

function MessageContent({ message }: { readonly message: Message | undefined }): ReactNode {
  if (message === undefined)
    return (
      <p className="gone" data-pending>
        {strings.savedUnavailable}
      </p>
    );
  if (message.deleted) return <p className="gone">{describeRemoval(message)}</p>;
  const content = message.content?.message;
  if (content === undefined) return <p className="gone">{strings.unreadable.preview}</p>;
  const { text, poll, fallback, attachments = [] } = content;
  return (
    <>
      <div className="text" dir={getTextDirection(text?.body)}>
        {text?.body ? <FormattedText text={text} isActive /> : (poll?.question ?? fallback)}
      </div>
      {attachments.map((file, i) => (
        <p className="item-file" key={i}>
          <Icon name="file" size={16} />
          <bdi className="clip">{file.name || describeFile(file)}</bdi>
        </p>
      ))}
    </>
  );
}

interface MessagePlace {
  readonly conversation: Conversation;
  readonly sequence: number;
}

export function StoredMessage(
  props: MessagePlace & Pick<MessageItemProps, 'context' | 'isNew' | 'onOpen'>,
): ReactNode {
  const message = useStoredMessage(props);
  return (
    <MessageItem
      {...props}
      sender={message?.senderUserId}
      name={message?.content?.message?.origin?.sender}
      timeMs={message?.timeMs}
    >
      <MessageContent message={message} />
    </MessageItem>
  );
}

export function StoredContent(props: MessagePlace): ReactNode {
  return <MessageContent message={useStoredMessage(props)} />;
}

/** Loads the message with the user's current access, and follows its edits. */
function useStoredMessage({ conversation, sequence }: MessagePlace): Message | undefined {
  // A quote has only a summary, but it fetches the message into the cache and changes with it.
  const quote = useStore(conversation.quote(sequence));
  const [message, setMessage] = useState<Message>();
  useEffect(() => {
    let isCurrent = true;
    conversation.readCached(sequence, sequence).then(
      ([cached]) => isCurrent && setMessage(cached),
      () => undefined,
    );
    return () => {
      isCurrent = false;
    };
  }, [conversation, sequence, quote]);
  return message;
}

/** A conversation's name, with # before a channel's. */
export function PlaceName({ conversation }: { readonly conversation: Conversation }): ReactNode {
  const { channel } = useStore(conversation.info);
  return (
    <bdi>
      {channel && '#'}
      {useTitle(conversation)}
    </bdi>
  );
}
