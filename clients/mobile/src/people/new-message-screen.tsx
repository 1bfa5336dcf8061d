/** Starts a DM, or leads to a new group, the channels or an invitation. */
import { useHasFeature } from '@parley/sdk/internal';
import { useMe } from '@parley/sdk/react';
import { useState } from 'react';
import { View } from 'react-native';
import { getName } from '../account/avatar.tsx';
import { divertInvitation } from '../account/incoming-links.ts';
import { strings } from '../i18n/strings.ts';
import { openChat, type ScreenProps } from '../routes.ts';
import { IconButton } from '../ui/controls.tsx';
import { Row } from '../ui/rows.tsx';
import { Header, Screen } from '../ui/screen.tsx';
import { SearchField } from '../ui/search-field.tsx';
import { UserList } from './user-list.tsx';
import { UserRow } from './user-row.tsx';

const SHORTCUTS = [
  ['groups', 'group', strings.newGroup, 'newGroup'],
  ['channels', 'hash', strings.browseChannels, 'channels'],
  [undefined, 'invite', strings.invitePeople, 'invitePeople'],
  ['invites', 'link', strings.haveInvitation, 'invitation'],
] as const;

export function NewMessageScreen({ navigation }: ScreenProps<'newMessage'>) {
  const [text, setText] = useState('');
  const hasFeature = useHasFeature();
  const me = useMe().userId;
  const shortcuts = SHORTCUTS.filter(
    ([feature]) => text === '' && (feature === undefined || hasFeature(feature)),
  ).map(([, icon, title, route]) => (
    <Row key={route} icon={icon} title={title} onPress={() => navigation.navigate(route)} />
  ));
  return (
    <Screen>
      <Header title={strings.newMessage} onBack={navigation.goBack} />
      <SearchField
        label={strings.nameOrUsername}
        value={text}
        divert={divertInvitation}
        onChange={setText}
      />
      <UserList
        text={text}
        header={<View>{shortcuts}</View>}
        renderUser={(user) => {
          const { userId } = user;
          return (
            <View style={{ flexDirection: 'row', alignItems: 'center', paddingEnd: 8 }}>
              <View style={{ flex: 1 }}>
                <UserRow
                  userId={userId}
                  user={user}
                  {...(userId === me && { title: strings.notesToSelf })}
                  onPress={() => openChat(navigation, { peer: userId })}
                />
              </View>
              <IconButton
                icon="person"
                label={strings.profileOf(getName(user))}
                onPress={() => navigation.navigate('person', { userId })}
              />
            </View>
          );
        }}
      />
    </Screen>
  );
}
