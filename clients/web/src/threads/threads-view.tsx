/** The Threads tab: the threads that the user follows, most recently active first. */
import { type FollowedThread, followedThreads, openThread } from '@parley/sdk';
import { useClient, useConnection, useStore } from '@parley/sdk/react';
import { type ReactNode, useMemo, useState } from 'react';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useLayout } from '@parley/react/internal/ui/layout.ts';
import { openThreadPanel, useRoute, useThreadRoute } from '../navigation/route.ts';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { useName, useTitle } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { Excerpt, markAsRead, type ReplyProps } from '../excerpts/excerpt.tsx';
import { PlaceName } from '../excerpts/message-item.tsx';
import { getFirstName } from '@parley/react/internal/text/names.ts';
import { describeReason } from '@parley/react/internal/text/reason-text.ts';
import { QuoteText } from '@parley/react/internal/markup/inline-text.tsx';

/** Each card loads its thread. */
const CARDS_AT_ONCE = 10;

export function ThreadsView(): ReactNode {
  const list = followedThreads(useClient());
  const { threads, hasMore, failed } = useStore(list);
  const isLive = useConnection().phase === 'live';
  const hasCards = useLayout() === 'workspace';
  const [count, setCount] = useState(hasCards ? CARDS_AT_ONCE : Infinity);
  const [replyingIn, setReplyingIn] = useState<string>();
  // Newer threads must not hide the unread ones that the badge counts.
  const unread = new Set(threads?.filter(({ summary }) => summary.unreadCount).slice(0, count));
  const hasHidden = threads?.slice(count).some((thread) => !unread.has(thread)) === true;
  const showMore = (): void => {
    setCount(count + CARDS_AT_ONCE);
    if (!hasHidden || failed) list.more();
  };
  return (
    <div className="list-box thread-list">
      <ul>
        {threads?.map((thread, i) => {
          const key = `${thread.conversationId}/${thread.root}`;
          if (i >= count && key !== replyingIn && !unread.has(thread)) return null;
          return (
            <li key={key}>
              {hasCards ? (
                <ThreadCard
                  {...thread}
                  isReplying={key === replyingIn}
                  setReplying={(isOn) => setReplyingIn(isOn ? key : undefined)}
                />
              ) : (
                <ThreadRow {...thread} />
              )}
            </li>
          );
        })}
      </ul>
      {threads?.length === 0 && (
        <div className="beginning">
          <Icon name="thread" size={32} />
          <h2>{strings.noThreads}</h2>
          <p>{strings.noThreadsHint}</p>
        </div>
      )}
      {(threads === undefined || failed !== undefined) && (
        <p className="beginning" role="status">
          {!isLive ? strings.threadsOffline : failed ? describeReason(failed) : strings.loading}
        </p>
      )}
      {isLive && (hasHidden || hasMore || failed !== undefined) && (
        <div className="edge">
          <button type="button" className="link-button" onClick={showMore}>
            {failed ? strings.retry : strings.moreThreads}
          </button>
        </div>
      )}
    </div>
  );
}

/** The first message and the unread or latest replies. */
function ThreadCard({
  conversationId,
  root,
  summary,
  ...reply
}: FollowedThread & ReplyProps): ReactNode {
  const client = useClient();
  const conversation = useMemo(() => client.conversation(conversationId), [client, conversationId]);
  const thread = useMemo(() => openThread(conversation, root), [conversation, root]);
  const { replyCount = 0, unreadCount = 0 } = summary;
  const open = (): void => openThreadPanel(conversationId, root);
  return (
    <div className="page-group" data-thread={`${conversationId}/${root}`}>
      <div className="page-bar">
        <h2 className="grow clip">
          <PlaceName conversation={conversation} />
          <small> {strings.replies(replyCount)}</small>
        </h2>
        {unreadCount > 0 && <span className="badge">{strings.newReplies(unreadCount)}</span>}
        {unreadCount > 0 && (
          <button
            type="button"
            className="icon-button sea"
            title={strings.markRead}
            aria-label={strings.markRead}
            onClick={() => markAsRead(thread)}
          >
            <Icon name="check" size={18} />
          </button>
        )}
        <button type="button" className="link-button" onClick={open}>
          {strings.viewThread}
        </button>
      </div>
      <Excerpt conversation={thread} {...reply} />
    </div>
  );
}

function ThreadRow({ conversationId, root, lastReply, summary }: FollowedThread): ReactNode {
  const client = useClient();
  const conversation = useMemo(() => client.conversation(conversationId), [client, conversationId]);
  const info = useStore(conversation.info);
  const title = useTitle(conversation);
  const last = useStore(lastReply === undefined ? undefined : conversation.quote(lastReply));
  const sender = getFirstName(useName(last?.sender));
  const { formatShort } = useTimes();
  const [openId, openRoot] = [useRoute(), useThreadRoute()];
  const { replyCount = 0, unreadCount = 0, lastTimeMs } = summary;
  return (
    <button
      type="button"
      className="list-row"
      aria-current={openId === conversationId && openRoot === root}
      data-thread={`${conversationId}/${root}`}
      onClick={() => openThreadPanel(conversationId, root)}
    >
      <FlagAvatar
        id={info.peer ?? info.id}
        name={title}
        group={info.kind === 'group'}
        channel={info.channel}
        picture={info.picture}
      />
      <span className="name">
        <span className="clip" dir="auto">
          <QuoteText quote={useStore(conversation.quote(root))} />
        </span>
      </span>
      <span className="when">{lastTimeMs !== undefined && formatShort(lastTimeMs)}</span>
      <span className="preview clip">
        <bdi>{title}</bdi> · {strings.replies(replyCount)}
      </span>
      <span className="badges">
        {unreadCount > 0 && <span className="badge">{strings.newReplies(unreadCount)}</span>}
      </span>
      {last?.sender !== undefined && (
        <span className="preview clip" dir="auto">
          <b>
            <bdi>{last.sender === client.me.get().userId ? strings.youName : sender}</bdi>:
          </b>
          <QuoteText quote={last} />
        </span>
      )}
    </button>
  );
}
