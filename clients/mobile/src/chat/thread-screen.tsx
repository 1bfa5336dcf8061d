/** A message and the replies in its thread. */
import { openThread } from '@parley/sdk';
import { useClient, useInfo, useStore } from '@parley/sdk/react';
import { useMemo } from 'react';
import { ChatGate } from '../encryption/notices.tsx';
import { strings } from '../i18n/strings.ts';
import { useTitle } from '../account/use-title.ts';
import type { ScreenProps } from '../routes.ts';
import { IconButton } from '../ui/controls.tsx';
import { useAction } from '../ui/errors.ts';
import { Banner, Header, Screen } from '../ui/screen.tsx';
import { showToast } from '../ui/toast.tsx';
import { ChatBody } from './chat-body.tsx';

export function ThreadScreen({ navigation, route: { params } }: ScreenProps<'thread'>) {
  const conversation = useClient().conversation(params.conversationId);
  const thread = useMemo(() => openThread(conversation, params.root), [conversation, params.root]);
  const info = useInfo(conversation);
  const { following = false } = useStore(thread.summary);
  const { run, error } = useAction();
  const toggle = async (): Promise<void> => {
    await thread.setFollowing(!following);
    showToast(following ? strings.unfollowedThread : strings.followedThread);
  };
  return (
    <Screen>
      <Header title={strings.thread} subtitle={useTitle(info)} onBack={() => navigation.goBack()}>
        {info.role !== undefined && (
          <IconButton
            icon={following ? 'bell' : 'bellOff'}
            label={following ? strings.unfollowThread : strings.followThread}
            onPress={() => run(toggle)}
          />
        )}
      </Header>
      {error !== undefined && <Banner text={error} />}
      <ChatGate conversation={conversation}>
        <ChatBody conversation={thread} target={params} />
      </ChatGate>
    </Screen>
  );
}
