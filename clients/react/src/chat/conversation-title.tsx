/** The picture, name and subtitle in a conversation's header. */
import type { Conversation, Presence } from '@parley/sdk';
import { useClient, useMembers, usePresence, useStore } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { BotBadge } from '../art/bot-badge.tsx';
import { FlagAvatar } from '../art/flag.tsx';
import { Icon } from '../ui/icons.tsx';
import { LockBadge } from '../art/lock-badge.tsx';
import { strings } from '../i18n/strings.ts';
import { StatusEmoji } from '../people/status-emoji.tsx';
import { formatTimer } from '../text/message-timer.ts';
import { getFirstName } from '../text/names.ts';
import { useLayout } from '../ui/layout.ts';
import { Topic } from './topic.tsx';
import { getAvailability, PRESENCE_MEMBERS_MAX, useUserPresence } from '@parley/sdk/internal';
import { formatPresence } from './use-presence.ts';
import { useTimes } from '../text/use-times.tsx';
import { getPartner, useName, useTitle } from '../names/use-title.ts';

interface ConversationTitleProps {
  readonly conversation: Conversation;
  readonly heading: 'h1' | 'h2';
  readonly onClick?: () => void;
}

export function ConversationTitle(props: ConversationTitleProps): ReactNode {
  const { heading: Heading } = props;
  const title = useTitle(props.conversation);
  const info = useStore(props.conversation.info);
  const isGroup = info.kind === 'group';
  const { people: users, me } = useClient();
  const partner = getPartner(info, me.get().userId);
  const peer = useStore(info.peer === undefined ? undefined : users.get(info.peer));
  const presence = useUserPresence(peer?.disabled ? undefined : (info.peer ?? partner));
  const hasHash = useLayout() === 'workspace' && info.channel;
  return (
    <div
      className="head-who"
      onClick={(e) => (e.target as Element).closest('a') ?? props.onClick?.()}
    >
      {!hasHash && (
        <FlagAvatar
          picture={info.picture}
          id={isGroup ? info.id : (info.peer ?? info.id)}
          name={title}
          group={isGroup}
          channel={info.channel}
          size="large"
          status={getAvailability(presence)}
        />
      )}
      <div className="stack">
        <Heading className="name marked">
          <span className="clip">
            {hasHash && <span aria-hidden="true"># </span>}
            <bdi>{title}</bdi>
            {info.peer !== undefined && <StatusEmoji userId={info.peer} />}
            <BotBadge user={peer} />
          </span>
          {info.encrypted && <LockBadge />}
          {info.messageTimerMs > 0 && <TimerBadge durationMs={info.messageTimerMs} />}
        </Heading>
        <Subtitle conversation={props.conversation} presence={presence} />
      </div>
    </div>
  );
}

interface SubtitleProps {
  readonly conversation: Conversation;
  readonly presence: Presence | undefined;
}

function Subtitle({ conversation, presence }: SubtitleProps): ReactNode {
  const times = useTimes();
  const info = useStore(conversation.info);
  const typing = useStore(conversation.typing);
  const name = useName(typing[0]);
  const layout = useLayout();
  if (info.deleted) return null;
  if (typing.length > 0) {
    const isNamed = info.kind === 'group' && typing.length === 1;
    return (
      <p className="under live clip">
        {isNamed ? strings.isTyping(getFirstName(name)) : strings.typing(typing.length)}
      </p>
    );
  }
  const isPair = info.memberUserIds !== undefined && !info.groupDm;
  if (info.kind === 'direct' || (isPair && !info.topic)) {
    const text = formatPresence(presence, (timeMs) => times.formatShort(timeMs));
    return text === '' ? null : <p className="under clip">{text}</p>;
  }
  if (layout === 'workspace')
    return (
      <p className="under clip">
        {info.onServer ? <Topic text={info.topic} /> : strings.notOnServer}
      </p>
    );
  return (
    <p className="under clip">
      {strings.people(info.memberCount)}
      {info.onServer
        ? info.memberCount <= PRESENCE_MEMBERS_MAX + 1 && (
            <OnlineCount conversation={conversation} />
          )
        : ` · ${strings.notOnServer}`}
      {info.topic && ' · '}
      <Topic text={info.topic} />
    </p>
  );
}

/** Shows how many other members are online. */
function OnlineCount({ conversation }: { conversation: Conversation }): ReactNode {
  const me = useClient().me.get().userId;
  const { items } = useMembers(conversation);
  const others = items.map(({ userId }) => userId).filter((userId) => userId !== me);
  const present = usePresence(others.length > PRESENCE_MEMBERS_MAX ? [] : others);
  const count = others.filter(
    (userId) => getAvailability(present.get(userId)) !== undefined,
  ).length;
  return count > 0 && ` · ${strings.online(count)}`;
}

function TimerBadge({ durationMs }: { durationMs: number }): ReactNode {
  return (
    <span className="timer-badge" title={strings.vanishing}>
      <Icon name="hourglass" size={14} />
      {formatTimer(durationMs)}
    </span>
  );
}
