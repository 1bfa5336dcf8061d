/** The line below a message that summarizes its thread, or links a reply to its thread. */
import type { MessageRow } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { FlagAvatar } from '../art/flag.tsx';
import { useHost } from '../ui/host.ts';
import { useTimes } from '../text/use-times.tsx';
import { useName } from '../names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { useConversationScope } from '../media/files.tsx';
import { useUserData } from '../user-data/slots.tsx';

const AVATARS_MAX = 3;

export function ThreadLink({ row, isActive }: { row: MessageRow; isActive: boolean }): ReactNode {
  const { conversationId, timeline } = useConversationScope();
  const { openThread } = useHost();
  const { formatShort } = useTimes();
  const { threadRoot, sequence = 0, thread = {} } = row;
  const { replyCount = 0 } = thread;
  if (timeline.threadRoot === sequence)
    return <p className="thread-divider">{strings.replies(replyCount)}</p>;
  if (timeline.threadRoot !== undefined)
    return row.content?.threadBroadcast && <p className="thread-note">{strings.alsoSent}</p>;
  if (threadRoot === undefined ? replyCount === 0 : threadRoot < timeline.get().first) return null;
  return (
    <button
      type="button"
      className="thread-link"
      tabIndex={isActive ? 0 : -1}
      disabled={openThread === undefined}
      onClick={() => openThread?.(conversationId, threadRoot ?? sequence, threadRoot && sequence)}
    >
      {thread.participantUserIds?.slice(0, AVATARS_MAX).map((id) => (
        <Participant key={id} id={id} />
      ))}
      <b>{threadRoot ? strings.viewThread : strings.replies(replyCount)}</b>
      <UnreadReplies conversationId={conversationId} root={sequence} thread={thread} />
      {thread.lastTimeMs !== undefined && (
        <time className="clip">{strings.lastReply(formatShort(thread.lastTimeMs))}</time>
      )}
    </button>
  );
}

interface UnreadRepliesProps {
  readonly conversationId: string;
  readonly root: number;
  readonly thread: NonNullable<MessageRow['thread']>;
}

function UnreadReplies({ conversationId, root, thread }: UnreadRepliesProps): ReactNode {
  const marks = useUserData()?.data.unread;
  useStore(marks);
  const count = marks?.countReplies(conversationId, root, thread) ?? thread.unreadCount ?? 0;
  return count > 0 && <span className="badge">{strings.newReplies(count)}</span>;
}

function Participant({ id }: { id: string }): ReactNode {
  return <FlagAvatar id={id} name={useName(id)} size="small" />;
}
