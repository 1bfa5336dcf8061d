/** A conversation's header, timeline and composer. Remounted for each conversation. */
import type { Conversation, MessageRow, Presence, Timeline } from '@parley/sdk';
import { useClient, useMembers, usePresence, useStore } from '@parley/sdk/react';
import { type ReactNode, useCallback, useEffect, useMemo, useRef, useState } from 'react';
import { BotBadge } from '../art/bot-badge.tsx';
import { FlagAvatar } from '../art/flag.tsx';
import { Icon } from '../art/icons.tsx';
import { LockBadge } from '../art/lock-badge.tsx';
import { CallBanner, CallButtons } from '../calls/slots.tsx';
import { Composer } from '../composer/composer.tsx';
import { LockedBanner } from '../encryption/locked-banner.tsx';
import { requestSearch } from '../list/search-request.ts';
import { toMarkup } from '../markup/markup.ts';
import { ConversationScopeProvider } from '../media/files.tsx';
import { StatusEmoji } from '../people/status-emoji.tsx';
import { getFirstName } from '../text/names.ts';
import { isEditable } from '../timeline/failure.ts';
import { TimelineView } from '../timeline/timeline-view.tsx';
import { strings } from '../i18n/strings.ts';
import { formatTimer } from '../text/message-timer.ts';
import { ConversationMenu, type ConversationMenuHandle } from './conversation-menu.tsx';
import {
  formatPresence,
  getAvailability,
  PRESENCE_MEMBERS_MAX,
  useUserPresence,
} from './use-presence.ts';
import { useLayout } from './layout.ts';
import { Topic } from './topic.tsx';
import { useName, useTitle } from './use-title.ts';
import { useTimes } from './use-times.tsx';

interface ConversationPaneProps {
  readonly conversation: Conversation;
  readonly isCovered: boolean;
  readonly isInfoOpen: boolean;
  readonly toggleInfo: () => void;
  readonly onLeave: () => void;
}

export function ConversationPane(props: ConversationPaneProps): ReactNode {
  const title = useTitle(props.conversation);
  return (
    <>
      <Header {...props} title={title} />
      <CallBanner conversation={props.conversation} />
      <ConversationBody {...props} title={title} />
    </>
  );
}

interface ConversationBodyProps {
  readonly conversation: Conversation;
  readonly title: string;
  readonly isCovered?: boolean;
  readonly onLeave: () => void;
}

/** The timeline and composer of a conversation or a thread. */
export function ConversationBody(props: ConversationBodyProps): ReactNode {
  const { conversation, title, isCovered = false } = props;
  const timeline = useOpenTimeline(conversation);
  const field = useRef<HTMLTextAreaElement>(null);
  const [sends, setSends] = useState(0);
  const onSent = (): void => setSends((count) => count + 1);
  const edits = useEdits(conversation, timeline);
  useEffect(() => {
    // Do not autofocus on touch devices, because the on-screen keyboard would cover the messages.
    if (!matchMedia('(pointer: coarse)').matches) field.current?.focus();
  }, []);
  return (
    <ConversationScopeProvider conversationId={conversation.id} timeline={timeline}>
      <LockedBanner conversation={conversation} />
      <TimelineView
        conversation={conversation}
        timeline={timeline}
        title={title}
        edit={edits.start}
        reply={(key) => {
          conversation.draft.set({ text: conversation.draft.get().text, replyTo: key });
          field.current?.focus();
        }}
        sends={sends}
        isCovered={isCovered}
        onLeave={() => field.current?.focus()}
      />
      <Composer
        conversation={conversation}
        timeline={timeline}
        title={title}
        field={field}
        onSent={onSent}
        onEditLast={edits.startLast}
        onCancelEdit={edits.cancel}
        onLeave={props.onLeave}
      />
    </ConversationScopeProvider>
  );
}

/** Does not subscribe to the timeline's state, because the header and composer do not depend on it. */
function useOpenTimeline(conversation: Conversation): Timeline {
  const timeline = useMemo(
    () => conversation.timeline('first-unread', { hideThreadReplies: true }),
    [conversation],
  );
  useEffect(() => () => timeline.close(), [timeline]);
  return timeline;
}

interface EditActions {
  readonly start: (key: string) => void;
  readonly startLast: () => void;
  readonly cancel: () => void;
}

/**
 * Editing reuses the composer. Any text that the user was composing is saved in the draft, so it can be restored even
 * after a reload or after switching to another conversation.
 */
function useEdits(conversation: Conversation, timeline: Timeline): EditActions {
  const begin = useCallback(
    (row: MessageRow | undefined) => {
      if (row === undefined || !isEditable(row)) return;
      const draft = conversation.draft.get();
      const aside = draft.editOf === undefined ? draft.text : (draft.aside ?? '');
      const text = toMarkup(row.content?.text ?? { body: '' });
      conversation.draft.set({ text, editOf: row.key, aside });
    },
    [conversation],
  );
  const start = useCallback(
    (key: string) => begin(getMessageRows(timeline).find((row) => row.key === key)),
    [begin, timeline],
  );
  const startLast = useCallback(
    () => begin(getMessageRows(timeline).findLast((row) => isEditable(row))),
    [begin, timeline],
  );
  const cancel = useCallback(() => {
    conversation.draft.set({ text: conversation.draft.get().aside ?? '' });
  }, [conversation]);
  return { start, startLast, cancel };
}

function getMessageRows(timeline: Timeline): MessageRow[] {
  return timeline.get().rows.filter((row) => row.is === 'message');
}

function Header(props: ConversationPaneProps & { readonly title: string }): ReactNode {
  const info = useStore(props.conversation.info);
  const menu = useRef<ConversationMenuHandle>(null);
  const isGroup = info.kind === 'group';
  const { people: users } = useClient();
  const peer = useStore(info.peer === undefined ? undefined : users.get(info.peer));
  const presence = useUserPresence(isGroup || peer?.disabled ? undefined : info.peer);
  const isWorkspace = useLayout() === 'workspace';
  const hasHash = isWorkspace && info.channel;
  return (
    <header className="head">
      <button
        type="button"
        className="icon-button only-phone"
        aria-label={strings.backToList}
        onClick={props.onLeave}
      >
        <Icon name="back" />
      </button>
      <div
        className="head-who"
        onClick={(e) => (e.target as Element).closest('a') ?? props.toggleInfo()}
      >
        {!hasHash && (
          <FlagAvatar
            picture={info.picture}
            id={isGroup ? info.id : (info.peer ?? info.id)}
            name={props.title}
            group={isGroup}
            channel={info.channel}
            size="large"
            status={getAvailability(presence)}
          />
        )}
        <div className="stack">
          <h1 className="name marked">
            <span className="clip">
              {hasHash && <span aria-hidden="true"># </span>}
              <bdi>{props.title}</bdi>
              {info.peer !== undefined && <StatusEmoji userId={info.peer} />}
              <BotBadge user={peer} />
            </span>
            {info.encrypted && <LockBadge />}
            {info.messageTimerMs > 0 && <TimerBadge durationMs={info.messageTimerMs} />}
          </h1>
          <Subtitle conversation={props.conversation} presence={presence} />
        </div>
      </div>
      {isWorkspace && isGroup && (
        <button type="button" className="member-count" onClick={props.toggleInfo}>
          {strings.memberCount(info.memberCount)}
        </button>
      )}
      {!peer?.disabled && peer?.kind !== 'bot' && peer?.kind !== 'service' && (
        <CallButtons info={info} />
      )}
      <button
        type="button"
        className="icon-button"
        aria-label={strings.searchChat}
        onClick={() => requestSearch(info.id)}
      >
        <Icon name="find" />
      </button>
      <button
        type="button"
        className="icon-button"
        aria-label={strings.conversationActions}
        aria-haspopup="menu"
        onClick={(e) => menu.current?.open(props.conversation.id, e.currentTarget)}
      >
        <Icon name="more" />
      </button>
      <button
        type="button"
        className="icon-button"
        aria-label={isGroup ? strings.membersAndDetails : strings.details}
        aria-expanded={props.isInfoOpen}
        onClick={props.toggleInfo}
      >
        <Icon name="info" />
      </button>
      <ConversationMenu ref={menu} />
    </header>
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
  if (typing.length > 0) {
    const isNamed = info.kind === 'group' && typing.length === 1;
    return (
      <p className="under live clip">
        {isNamed ? strings.isTyping(getFirstName(name)) : strings.typing(typing.length)}
      </p>
    );
  }
  if (info.kind === 'direct') {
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
      {info.onServer ? <OnlineCount conversation={conversation} /> : ` · ${strings.notOnServer}`}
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
