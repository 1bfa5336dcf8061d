/** The signed-in screens, in the platform's own navigation stack. */
import { saveNotificationLanguage } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import type { MessageTarget } from '@parley/sdk/react-native';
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
import { language } from './i18n/strings.ts';
import { ListScreen } from './list/list-screen.tsx';
import { NewMessageScreen } from './list/new-message-screen.tsx';
import { useColors } from './ui/theme.ts';

type Routes = {
  list: undefined;
  chat: MessageTarget | { peer: string };
  newMessage: undefined;
  settings: undefined;
};

const Stack = createNativeStackNavigator<Routes>();

export function Navigator({ onSignOut }: { onSignOut: () => void }) {
  const { push, pushState } = useSession();
  const client = useClient();
  useEffect(() => saveNotificationLanguage(client, language), [client]);
  const navigation = useNavigationContainerRef<Routes>();
  const [isReady, setReady] = useState(false);
  const pushStatus = useStore(pushState).status;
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
  useEffect(() => (isReady ? push?.listen(openChat) : undefined), [push, isReady]);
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
