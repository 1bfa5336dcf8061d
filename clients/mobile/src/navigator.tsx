/** The signed-in screens, in the platform's own navigation stack. */
import { useConnection, useUnread } from '@parley/sdk/react';
import {
  DefaultTheme,
  NavigationContainer,
  useNavigationContainerRef,
} from '@react-navigation/native';
import { createNativeStackNavigator } from '@react-navigation/native-stack';
import { useEffect, useState } from 'react';
import { useSession } from './account/session-context.ts';
import { SettingsScreen } from './account/settings-screen.tsx';
import { ChatScreen } from './chat/chat-screen.tsx';
import { ListScreen } from './list/list-screen.tsx';
import { NewMessageScreen } from './list/new-message-screen.tsx';
import type { MessageTarget } from './push/message-target.ts';
import type { PushStatus } from './push/push-port.ts';
import { useColors } from './ui/theme.ts';

type Routes = {
  list: undefined;
  chat: MessageTarget | { peer: string };
  newMessage: undefined;
  settings: undefined;
};

const Stack = createNativeStackNavigator<Routes>();

export function Navigator({ onSignOut }: { onSignOut: () => void }) {
  const { push } = useSession();
  const navigation = useNavigationContainerRef<Routes>();
  const [isReady, setReady] = useState(false);
  const pushStatus = usePushRegistration();
  const theme = {
    ...DefaultTheme,
    colors: { ...DefaultTheme.colors, background: useColors().surface },
  };
  const goBack = (): void => navigation.goBack();
  /** A chat is always directly above the list, so a covered chat cannot mark messages as read. */
  const openChat = (params: Routes['chat']): void => {
    const key = navigation.getRootState()?.routes[0]?.key;
    navigation.reset({
      index: 1,
      routes: [
        { name: 'list', ...(key && { key }) },
        { name: 'chat', params },
      ],
    });
  };
  useEffect(() => (isReady ? push.listen(openChat) : undefined), [push, isReady]);
  return (
    <NavigationContainer
      ref={navigation}
      theme={theme}
      documentTitle={{ enabled: false }}
      onReady={() => setReady(true)}
    >
      <Stack.Navigator screenOptions={{ headerShown: false }}>
        <Stack.Screen name="list">
          {() => (
            <ListScreen
              onOpen={(conversationId) => openChat({ conversationId })}
              onNewMessage={() => navigation.navigate('newMessage')}
              onSettings={() => navigation.navigate('settings')}
            />
          )}
        </Stack.Screen>
        <Stack.Screen name="chat">
          {({ route }) => <ChatScreen target={route.params} onBack={goBack} />}
        </Stack.Screen>
        <Stack.Screen name="newMessage">
          {() => <NewMessageScreen onChoose={(peer) => openChat({ peer })} onBack={goBack} />}
        </Stack.Screen>
        <Stack.Screen name="settings">
          {() => <SettingsScreen pushStatus={pushStatus} onBack={goBack} onSignOut={onSignOut} />}
        </Stack.Screen>
      </Stack.Navigator>
    </NavigationContainer>
  );
}

/** Registers after each connection, which includes each return from the system settings, and updates the badge. */
function usePushRegistration(): PushStatus | undefined {
  const { push } = useSession();
  const isLive = useConnection().phase === 'live';
  const { messages } = useUnread();
  const [status, setStatus] = useState<PushStatus>();
  useEffect(() => {
    if (isLive) void push.register().then(setStatus);
  }, [push, isLive]);
  useEffect(() => {
    if (isLive) push.setBadge(messages).catch(() => undefined);
  }, [push, isLive, messages]);
  return status;
}
