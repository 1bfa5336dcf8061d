/**
 * Message search results, each showing the text around the match. Results come from the server and from a local search
 * of the encrypted messages that only this device can read. Clicking a result jumps to the message.
 */
import type { Found, FoundMessage, FoundStore } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useEffect, useMemo, useState } from 'react';
import { FlagAvatar } from '../art/flag.tsx';
import { useName, useTitle } from '../chat/use-title.ts';
import { useTimes } from '../chat/use-times.tsx';
import { useEncryption } from '../encryption/use-encryption.ts';
import { getFirstName } from '../text/names.ts';
import { strings } from '../i18n/strings.ts';

interface MessageSearch {
  readonly search: FoundStore;
  readonly found: Found;
}

interface MessageResultsProps extends MessageSearch {
  readonly onOpen: (id: string, sequence: number) => void;
}

const DEBOUNCE_MS = 300;
const SHOWN_AT_ONCE = 50;

/** Returns undefined if the query is empty, or if neither the server nor this device supports search. */
export function useMessageSearch(text: string): MessageSearch | undefined {
  const client = useClient();
  const features = useStore(client.features);
  const isOffered = useEncryption().phase === 'ready' || features?.has('search') === true;
  const wanted = useDebounced(text.trim());
  useEffect(() => client.encrypted?.prepareSearch(), [client]);
  const search = useMemo(
    () => (isOffered && wanted !== '' ? client.search({ text: wanted }) : undefined),
    [client, isOffered, wanted],
  );
  const found = useStore(search);
  return search === undefined || found === undefined ? undefined : { search, found };
}

export function MessageResults({ search, found, onOpen }: MessageResultsProps): ReactNode {
  const { hits } = found;
  // Limit how many results are shown, because local results all arrive at once, no matter how many there are.
  const [count, setCount] = useState(SHOWN_AT_ONCE);
  const more = (): void => {
    if (count >= hits.length) void search.more();
    setCount(count + SHOWN_AT_ONCE);
  };
  return (
    <>
      <h2 className="list-title">{strings.messagesTitle}</h2>
      <ul>
        {hits.slice(0, count).map((hit) => (
          <li key={`${hit.conversationId}/${hit.sequence}`}>
            <ResultRow hit={hit} onOpen={onOpen} />
          </li>
        ))}
      </ul>
      {(found.hasMore || count < hits.length) && (
        <button type="button" className="link-button" onClick={more}>
          {strings.moreMessages}
        </button>
      )}
    </>
  );
}

/** Debounces the text, updating it only after a short pause in typing. */
function useDebounced(text: string): string {
  const [settled, setSettled] = useState('');
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return text === '' ? '' : settled;
}

function ResultRow({
  hit,
  onOpen,
}: { hit: FoundMessage } & Pick<MessageResultsProps, 'onOpen'>): ReactNode {
  const client = useClient();
  const conversation = useMemo(
    () => client.conversation(hit.conversationId),
    [client, hit.conversationId],
  );
  const info = useStore(conversation.info);
  const title = useTitle(conversation);
  const sender = useName(hit.senderUserId);
  const isMine = hit.senderUserId === client.me.get().userId;
  const isGroup = info.kind === 'group';
  const senderName = isMine ? strings.youName : getFirstName(sender);
  return (
    <button
      type="button"
      className="list-row"
      data-found={`${hit.conversationId}/${hit.sequence}`}
      onClick={() => onOpen(hit.conversationId, hit.sequence)}
    >
      <FlagAvatar id={isGroup ? info.id : (info.peer ?? info.id)} name={title} group={isGroup} />
      <span className="name">
        <span className="clip" dir="auto">
          {title}
        </span>
      </span>
      <span className="when">{useTimes().formatShort(hit.timeMs)}</span>
      <span className="preview clip" dir="auto">
        {(isGroup || isMine) && `${senderName}: `}
        <HighlightedSnippet hit={hit} />
      </span>
    </button>
  );
}

function HighlightedSnippet({ hit: { snippet, highlights } }: { hit: FoundMessage }): ReactNode {
  const parts: ReactNode[] = [];
  let end = 0;
  for (const { offset = 0, length } of highlights) {
    parts.push(snippet.slice(end, offset));
    end = offset + length;
    parts.push(<mark key={offset}>{snippet.slice(offset, end)}</mark>);
  }
  return (
    <>
      {parts}
      {snippet.slice(end)}
    </>
  );
}
