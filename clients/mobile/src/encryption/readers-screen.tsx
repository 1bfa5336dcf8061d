/** Lists every account that holds or held an encrypted group's keys, whether or not the server lists it as a member. */
import { useClient, useMe, useMembers } from '@parley/sdk/react';
import { FlatList } from 'react-native';
import { Avatar, useName } from '../account/avatar.tsx';
import { strings } from '../i18n/strings.ts';
import { type ScreenProps, useRoutes } from '../routes.ts';
import { Row } from '../ui/rows.tsx';
import { Banner, Header, Screen } from '../ui/screen.tsx';

export function ReadersScreen({ navigation, route }: ScreenProps<'readers'>) {
  const { conversationId } = route.params;
  const { items, former = [], complete } = useMembers(useClient().conversation(conversationId));
  const readers = [
    ...items.flatMap(({ userId, unlisted }) =>
      unlisted ? [{ userId, detail: strings.unlistedReader }] : [],
    ),
    ...items.flatMap(({ userId, unlisted }) => (unlisted ? [] : [{ userId, detail: '' }])),
    ...former.map((userId) => ({ userId, detail: strings.formerReader })),
  ];
  return (
    <Screen>
      <Header title={strings.whoCanRead} onBack={navigation.goBack} />
      {!complete && <Banner text={strings.restNotLoaded} />}
      <FlatList
        data={readers}
        keyExtractor={({ userId }) => userId}
        renderItem={({ item }) => <Reader {...item} conversationId={conversationId} />}
      />
    </Screen>
  );
}

function Reader({ detail, ...params }: { userId: string; conversationId: string; detail: string }) {
  const { userId } = params;
  const navigation = useRoutes();
  const name = useName(userId);
  const isMe = useMe().userId === userId;
  return (
    <Row
      start={<Avatar id={userId} peer={userId} name={name} size={40} />}
      title={isMe ? strings.youName : name}
      detail={detail || (isMe ? undefined : strings.viewSafetyNumber)}
      onPress={isMe ? undefined : () => navigation.navigate('safetyNumber', params)}
    />
  );
}
