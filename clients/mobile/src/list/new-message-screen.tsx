/** Searches for a user to start a DM with. */
import type { User } from '@parley/sdk';
import { useClient, useConnection } from '@parley/sdk/react';
import { useEffect, useState } from 'react';
import { FlatList, Pressable, View } from 'react-native';
import { Avatar, getName } from '../account/avatar.tsx';
import { Field, Label } from '../ui/controls.tsx';
import { describeError } from '../ui/errors.ts';
import { EmptyState, Header, Screen, Spinner } from '../ui/screen.tsx';
import { strings } from '../i18n/strings.ts';

interface SearchResult {
  readonly query: string;
  readonly users?: readonly User[];
  readonly error?: string;
}

const DEBOUNCE_MS = 250;

export function NewMessageScreen({
  onChoose,
  onBack,
}: {
  onChoose: (userId: string) => void;
  onBack: () => void;
}) {
  const [text, setText] = useState('');
  const result = useUserSearch(text.trim().replace(/^@/, ''));
  return (
    <Screen>
      <Header title={strings.newMessage} onBack={onBack} />
      <View style={{ padding: 16 }}>
        <Field label={strings.nameOrUsername} autoFocus value={text} onChangeText={setText} />
      </View>
      <FlatList
        data={result.users ?? []}
        keyExtractor={({ userId }) => userId}
        keyboardShouldPersistTaps="handled"
        ListEmptyComponent={<NoUsers {...result} />}
        renderItem={({ item }) => (
          <Pressable
            role="button"
            onPress={() => onChoose(item.userId)}
            style={{ flexDirection: 'row', gap: 12, paddingHorizontal: 16, paddingVertical: 8 }}
          >
            <Avatar id={item.userId} name={getName(item)} picture={item.pictureMediaId} size={44} />
            <View style={{ flex: 1 }}>
              <Label size="title" numberOfLines={1}>
                {getName(item)}
              </Label>
              <Label size="small" color="muted">
                {item.username && `@${item.username}`}
              </Label>
            </View>
          </Pressable>
        )}
      />
    </Screen>
  );
}

function NoUsers({ query, users, error }: SearchResult) {
  if (query === '') return <EmptyState title={strings.findSomeone} text={strings.findPeopleHint} />;
  if (error !== undefined) return <EmptyState title={strings.searchFailed} text={error} />;
  return users ? (
    <EmptyState title={strings.noResults} text={strings.tryTheFullUsername} />
  ) : (
    <Spinner />
  );
}

function useUserSearch(query: string): SearchResult {
  const { people } = useClient();
  const isLive = useConnection().phase === 'live';
  const [result, setResult] = useState<SearchResult>({ query });
  useEffect(() => {
    if (query === '') return undefined;
    let isCurrent = true;
    const timer = setTimeout(() => {
      people.search(query).then(
        (users) => isCurrent && setResult({ query, users }),
        (error: unknown) => isCurrent && setResult({ query, error: describeError(error) }),
      );
    }, DEBOUNCE_MS);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [people, query, isLive]);
  return result.query === query ? result : { query };
}
