/** All unread messages, grouped by conversation. Viewing them here does not mark them as read, but replying does. */
import { type Store, unreadConversations } from '@parley/sdk';
import { markAllRead, type MarkAllState } from '@parley/sdk/internal';
import { useClient, useConnection, useStore } from '@parley/sdk/react';
import { type ReactNode, useMemo, useRef, useState } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { openConversation } from '../navigation/route.ts';
import { useRetainFocus } from '@parley/react/internal/ui/use-retain-focus.ts';
import { strings } from '../i18n/strings.ts';
import { needsAttention } from '../unread/needs-attention.ts';
import { isDm } from '../unread/counts.ts';
import { useRemindersId, useUnreadCounts } from '../unread/use-counts.ts';
import { Excerpt, markAsRead, type ReplyProps } from '../excerpts/excerpt.tsx';
import { PlaceName } from '../excerpts/message-item.tsx';

const SHOWN_AT_ONCE = 10;

export function UnreadPage(): ReactNode {
  const client = useClient();
  const [replyingIn, setReplyingIn] = useState<string>();
  const unread = useUnreadIds();
  const listed = useStableOrder(unread, replyingIn);
  const isLive = useConnection().phase === 'live';
  const [count, setCount] = useState(SHOWN_AT_ONCE);
  const [marking, setMarking] = useState<Store<MarkAllState>>();
  const progress = useStore(marking) ?? 'done';
  const emptyText = {
    sending: strings.unreadPage.marking,
    queued: strings.unreadPage.markingQueued,
    done: isLive ? strings.emptyLists.unread : strings.unreadPage.offline,
  }[progress];
  const box = useRef<HTMLDivElement>(null);
  useRetainFocus(box);
  const markAll = (): void => {
    if (unread.length > 0) setMarking(markAllRead(client, unread));
    setReplyingIn(undefined);
  };
  return (
    <div className="unread-page" ref={box} tabIndex={-1}>
      {listed.length === 0 ? (
        <div className="beginning" role="status">
          <Icon name={progress === 'done' ? 'check' : 'clock'} size={32} />
          <h2>{emptyText}</h2>
          {progress === 'queued' && <p>{strings.unreadPage.markingQueuedHint}</p>}
        </div>
      ) : (
        <div className="page-bar">
          <p className="grow muted">
            {unread.length > 0 ? strings.unreadPage.conversations(unread.length) : emptyText}
          </p>
          <button type="button" className="button small" onClick={markAll}>
            {unread.length > 0 ? strings.unreadPage.markAll : strings.done}
          </button>
        </div>
      )}
      {listed.slice(0, count).map((id) => (
        <UnreadGroup
          key={id}
          id={id}
          isReplying={id === replyingIn}
          setReplying={(isOn) => setReplyingIn(isOn ? id : undefined)}
        />
      ))}
      {count < listed.length && (
        <button
          type="button"
          className="link-button"
          onClick={() => setCount(count + SHOWN_AT_ONCE)}
        >
          {strings.unreadPage.more}
        </button>
      )}
    </div>
  );
}

/** Returns DMs first, and then mentions. An archived conversation is included only if it adds to the count. */
function useUnreadIds(): readonly string[] {
  const { rows } = useUnreadCounts();
  const remindersId = useRemindersId();
  return useStore(unreadConversations(useClient()))
    .filter((each) => {
      if (each.id === remindersId || each.archived || each.archivedForAll) return rows.has(each.id);
      return needsAttention(
        { ...each, hasUnread: each.unread > 0, hasMentions: each.mentions > 0 },
        Date.now(),
      );
    })
    .sort(
      (a, b) =>
        Number(isDm(b)) - Number(isDm(a)) || Number(rows.has(b.id)) - Number(rows.has(a.id)),
    )
    .map(({ id }) => id);
}

/** Adds new conversations at the end, so that nothing moves while the user reads. `kept` stays after it is read. */
function useStableOrder(ids: readonly string[], kept: string | undefined): readonly string[] {
  const [order, setOrder] = useState(ids);
  const current = new Set(ids);
  const next = [...new Set([...order.filter((id) => id === kept || current.has(id)), ...ids])];
  if (next.length !== order.length || next.some((id, i) => id !== order[i])) setOrder(next);
  return next;
}

function UnreadGroup({ id, ...reply }: ReplyProps & { readonly id: string }): ReactNode {
  const client = useClient();
  const conversation = useMemo(() => client.conversation(id), [client, id]);
  const { unread, markedUnread } = useStore(conversation.info);
  const dismiss = (): void => {
    markAsRead(conversation);
    if (reply.isReplying) reply.setReplying(false);
  };
  return (
    <div className="page-group" data-unread-in={id}>
      <div className="page-bar">
        <h2 className="grow clip">
          <button type="button" onClick={() => openConversation(id)}>
            <PlaceName conversation={conversation} />
          </button>
          <small>
            {' '}
            {unread > 0 ? strings.newMessages(unread) : markedUnread && strings.markedUnread}
          </small>
        </h2>
        <button type="button" className="link-button" onClick={dismiss}>
          {unread > 0 || markedUnread ? strings.markRead : strings.close}
        </button>
      </div>
      <Excerpt conversation={conversation} {...reply} />
    </div>
  );
}
