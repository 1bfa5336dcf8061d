/** Lists contacts and then other people. Known users can be found offline. */
import type { User } from '@parley/sdk';
import {
  matchesQuery,
  useSuggestedUsers,
  useUserSearch,
  useUserWithoutKeys,
} from '@parley/sdk/internal';
import { useClient, useMe, useStore } from '@parley/sdk/react';
import { type ReactElement, type ReactNode, useState } from 'react';
import { SectionList, View } from 'react-native';
import { getName } from '../account/avatar.tsx';
import { divertInvitation } from '../account/incoming-links.ts';
import { strings } from '../i18n/strings.ts';
import { SectionTitle } from '../ui/rows.tsx';
import { Note } from '../ui/screen.tsx';
import { SearchField } from '../ui/search-field.tsx';
import { UserRow } from './user-row.tsx';

interface UserListProps {
  readonly text: string;
  readonly header: ReactElement;
  readonly isListed?: (user: User) => boolean;
  /** Listed first, whatever the search. */
  readonly picked?: readonly User[];
  readonly renderUser: (user: User) => ReactElement;
}

export function UserList({
  text,
  header,
  isListed = () => true,
  picked = [],
  renderUser,
}: UserListProps) {
  const contacts = useStore(useClient().people.contacts);
  const query = text.trim().replace(/^@/, '');
  const found = useUserSearch(query, 'active');
  const known = useSuggestedUsers()
    .filter((user) => user.kind !== 'deleted' && (query === '' || matchesQuery(user, query)))
    .sort((a, b) => getName(a).localeCompare(getName(b)));
  const unique = new Map([...known, ...found.users].map((user) => [user.userId, user]));
  for (const { userId } of picked) unique.delete(userId);
  const users = [...unique.values()].filter(isListed);
  const isContact = ({ userId }: User): boolean => contacts.get(userId) === 'friend';
  const sections = [
    { key: strings.picked, data: query === '' ? picked : [] },
    { key: strings.audiences.contacts, data: users.filter(isContact) },
    { key: strings.peopleTitle, data: users.filter((user) => !isContact(user)) },
  ];
  const note = {
    idle: strings.findPeopleHint,
    asking: strings.looking,
    failed: strings.cannotLookUp,
    found: users.length === 0 ? strings.tryTheFullUsername : '',
  }[found.state];
  return (
    <SectionList
      sections={sections.filter(({ data }) => data.length > 0)}
      keyExtractor={({ userId }) => userId}
      keyboardShouldPersistTaps="handled"
      keyboardDismissMode="on-drag"
      stickySectionHeadersEnabled={false}
      renderSectionHeader={({ section }) => <SectionTitle title={section.key} />}
      renderItem={({ item }) => renderUser(item)}
      ListHeaderComponent={header}
      ListFooterComponent={<Note text={note} />}
    />
  );
}

interface UserPickerProps {
  readonly picked: readonly User[];
  readonly onChange: (users: readonly User[]) => void;
  readonly without?: readonly { readonly userId: string }[];
  readonly header?: ReactNode;
  readonly children: ReactNode;
}

/** The children stay visible below the list. */
export function UserPicker({ picked, onChange, without = [], header, children }: UserPickerProps) {
  const contacts = useStore(useClient().people.contacts);
  const [text, setText] = useState('');
  const excluded = new Set([useMe(), ...without].map(({ userId }) => userId));
  const toggle = (user: User): void => {
    onChange(picked.includes(user) ? picked.filter((each) => each !== user) : [...picked, user]);
    setText('');
  };
  return (
    <>
      <UserList
        text={text}
        picked={picked}
        isListed={({ userId }) => !excluded.has(userId) && contacts.get(userId) !== 'blocked'}
        header={
          <>
            {header}
            <SearchField
              label={strings.nameOrUsername}
              value={text}
              divert={divertInvitation}
              onChange={setText}
            />
          </>
        }
        renderUser={(user) => (
          <UserRow
            userId={user.userId}
            user={user}
            isChecked={picked.includes(user)}
            onPress={() => toggle(user)}
          />
        )}
      />
      <View style={{ padding: 16, gap: 8 }}>{children}</View>
    </>
  );
}

/** Explains why one of the users cannot be in an encrypted group. */
export function useMissingKeys(users: readonly User[], isEncrypted: boolean): string | undefined {
  const user = useUserWithoutKeys(users, isEncrypted);
  return user && (user.kind === 'bot' ? strings.botInTheWay : strings.noKeysYet)(getName(user));
}
