/** A conversation. */
import type { Conversation, Info, Place, Timeline } from '@parley/sdk';
import { useConnection, useInfo, useStore, useTyping } from '@parley/sdk/react';
import type { MessageTarget } from '@parley/sdk/react-native';
import { useEffect, useMemo, useState } from 'react';
import { View } from 'react-native';
import { useSession } from '../account/session-context.ts';
import { Avatar, useName } from '../account/avatar.tsx';
import { Button, openLink } from '../ui/controls.tsx';
import { EmptyState, Header, Screen, Spinner } from '../ui/screen.tsx';
import { useColors } from '../ui/theme.ts';
import { Composer } from './composer.tsx';
import { MessageList } from './message-list.tsx';
import { Line } from './service-line.tsx';
import type { Jump } from './use-scroll.ts';
import { strings } from '../i18n/strings.ts';

export function ChatScreen({
  target,
  onBack,
}: {
  target: MessageTarget | { peer: string };
  onBack: () => void;
}) {
  const { client, push, url } = useSession();
  const conversation = useMemo(
    () =>
      'peer' in target ? client.direct(target.peer) : client.conversation(target.conversationId),
    [client, target],
  );
  const info = useInfo(conversation);
  const name = info.name || strings.conversation;
  useEffect(() => {
    push?.dismiss(info.id).catch(() => undefined);
  }, [push, info.id, info.readThrough]);
  return (
    <Screen>
      <Header
        title={name}
        subtitle={useSubtitle(conversation)}
        onBack={onBack}
        avatar={
          <Avatar id={info.id} name={name} peer={info.peer} picture={info.picture} size={38} />
        }
      />
      {info.encrypted ? (
        <EmptyState title={strings.endToEndEncrypted} text={strings.encryptedHint}>
          <Button label={strings.openInBrowser} onPress={() => openLink(`${url}/#/c/${info.id}`)} />
        </EmptyState>
      ) : (
        <Messages
          conversation={conversation}
          sequence={'peer' in target ? undefined : target.sequence}
        />
      )}
    </Screen>
  );
}

function Messages({
  conversation,
  sequence,
}: {
  conversation: Conversation;
  sequence: number | undefined;
}) {
  const colors = useColors();
  const info = useInfo(conversation);
  const [jump, setJump] = useState<Jump>({ to: sequence ?? 'first-unread' });
  // A notification's message is usually newer than the cache, so the timeline moves to it once it has been synced.
  const isSynced = typeof jump.to !== 'number' || info.head >= jump.to;
  const timeline = useTimelineAt(conversation, jump, isSynced);
  const state = useStore(timeline);
  const isLive = useConnection().phase === 'live';
  const retry = (): void => setJump({ ...jump });
  useEffect(() => {
    if (isLive && state?.failed !== undefined) retry();
  }, [isLive]);
  return (
    <>
      <View style={{ flex: 1, backgroundColor: colors.canvas }}>
        {state?.failed !== undefined && <Button label={strings.loadFailed} onPress={retry} />}
        {timeline ? (
          <MessageList
            conversation={conversation}
            timeline={timeline}
            jump={jump}
            onJump={(to) => setJump({ to })}
          />
        ) : (
          <Spinner />
        )}
      </View>
      {info.canSend && (
        <Composer
          conversation={conversation}
          rows={state?.rows ?? []}
          onSent={() => setJump({ to: 'latest' })}
        />
      )}
      {!info.canSend && isSynced && <Line text={describeReadOnly(info)} />}
    </>
  );
}

function useTimelineAt(
  conversation: Conversation,
  jump: Jump,
  isSynced: boolean,
): Timeline | undefined {
  const [timeline, setTimeline] = useState<Timeline>();
  const place: Place =
    typeof jump.to !== 'number' ? jump.to : isSynced ? { sequence: jump.to } : 'latest';
  useEffect(() => {
    if (timeline === undefined) setTimeline(conversation.timeline(place));
    else if (place !== 'latest' || !timeline.get().atEnd || timeline.get().failed) {
      if (place === 'latest') timeline.follow(true);
      void timeline.moveTo(place);
    }
  }, [jump, isSynced]);
  useEffect(() => () => timeline?.close(), [timeline]);
  return timeline;
}

function useSubtitle(conversation: Conversation): string {
  const { kind, memberCount } = useInfo(conversation);
  const typing = useTyping(conversation);
  const name = useName(typing[0]);
  if (typing.length > 1) return strings.severalPeopleAreTyping;
  if (typing.length === 1) return kind === 'group' ? strings.isTyping(name) : strings.typing;
  if (kind === 'direct' || memberCount === 0) return '';
  return strings.memberCount(memberCount);
}

function describeReadOnly({ blocked, closed, deleted, archivedForAll, role }: Info): string {
  if (deleted) return strings.thisConversationWasDeleted;
  if (blocked) return strings.blocked;
  if (closed || archivedForAll) return strings.thisConversationIsReadOnly;
  return role === undefined ? strings.notMember : strings.cannotSend;
}
