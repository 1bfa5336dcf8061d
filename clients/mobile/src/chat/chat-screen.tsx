/** A conversation. */
import type { Conversation } from '@parley/sdk';
import { useClient, useInfo, useTyping } from '@parley/sdk/react';
import { useMemo } from 'react';
import { View } from 'react-native';
import { Avatar, useName } from '../account/avatar.tsx';
import { ChatGate } from '../encryption/notices.tsx';
import { strings } from '../i18n/strings.ts';
import { useTitle } from '../account/use-title.ts';
import type { ScreenProps } from '../routes.ts';
import { RepliesBar } from './replies-bar.tsx';
import { IconButton } from '../ui/controls.tsx';
import { Icon } from '../ui/icon.tsx';
import { Header, Screen } from '../ui/screen.tsx';
import { ChatBody } from './chat-body.tsx';
import { OnlineDot, useOnlineCount, usePresenceText } from './presence.tsx';

export function ChatScreen({ navigation, route: { params } }: ScreenProps<'chat'>) {
  const client = useClient();
  const conversation = useMemo(
    () =>
      'peer' in params ? client.direct(params.peer) : client.conversation(params.conversationId),
    [client, params],
  );
  const info = useInfo(conversation);
  const { id, peer, picture, encrypted } = info;
  const title = useTitle(info);
  return (
    <Screen>
      <Header
        title={title}
        subtitle={useSubtitle(conversation)}
        onBack={() => navigation.goBack()}
        onPress={() =>
          peer === undefined
            ? navigation.push('info', { conversationId: id })
            : navigation.push('person', { userId: peer })
        }
        avatar={
          <View aria-hidden>
            <Avatar id={id} name={info.name || title} peer={peer} picture={picture} size={38} />
            <OnlineDot userId={peer} />
          </View>
        }
      >
        {encrypted && (
          <View accessible role="img" aria-label={strings.encrypted}>
            <Icon name="lock" color="muted" size={18} />
          </View>
        )}
        <IconButton
          icon="search"
          label={strings.searchChat}
          onPress={() => navigation.push('search', { conversationId: id })}
        />
      </Header>
      <ChatGate conversation={conversation}>
        <RepliesBar conversationId={id} />
        <ChatBody
          key={id}
          conversation={conversation}
          target={'peer' in params ? undefined : params}
        />
      </ChatGate>
    </Screen>
  );
}

function useSubtitle(conversation: Conversation): string {
  const { kind, memberCount, peer } = useInfo(conversation);
  const typing = useTyping(conversation);
  const name = useName(typing[0]);
  const presence = usePresenceText(peer);
  const online = useOnlineCount(conversation);
  if (typing.length > 1) return strings.severalPeopleAreTyping;
  if (typing.length === 1) return kind === 'group' ? strings.isTyping(name) : strings.typing;
  if (kind === 'direct' || memberCount === 0) return presence;
  return strings.memberCount(memberCount) + (online > 0 ? ` · ${strings.online(online)}` : '');
}
