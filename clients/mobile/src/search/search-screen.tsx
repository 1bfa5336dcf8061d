/** Searches the messages of one chat. */
import { useClient, useInfo } from '@parley/sdk/react';
import { useState } from 'react';
import { FlatList } from 'react-native';
import { useTitle } from '../account/use-title.ts';
import { divertInvitation } from '../account/incoming-links.ts';
import { strings } from '../i18n/strings.ts';
import type { ScreenProps } from '../routes.ts';
import { Header, Screen } from '../ui/screen.tsx';
import { SearchField } from '../ui/search-field.tsx';
import { FoundRow } from './found-row.tsx';
import { SearchStatus, useMessageSearch } from './message-search.tsx';

export function SearchScreen({ navigation, route }: ScreenProps<'search'>) {
  const { conversationId } = route.params;
  const title = useTitle(useInfo(useClient().conversation(conversationId)));
  const [text, setText] = useState('');
  const search = useMessageSearch({ text, in: conversationId });
  return (
    <Screen>
      <Header title={strings.searchChat} subtitle={title} onBack={navigation.goBack} />
      <SearchField
        label={strings.searchChat}
        autoFocus
        value={text}
        divert={divertInvitation}
        onChange={setText}
      />
      <FlatList
        data={search.hits}
        keyExtractor={({ sequence }) => String(sequence)}
        keyboardShouldPersistTaps="handled"
        keyboardDismissMode="on-drag"
        renderItem={({ item }) => (
          <FoundRow hit={item} isScoped onPress={(target) => navigation.popTo('chat', target)} />
        )}
        onEndReached={search.loadMore}
        ListFooterComponent={<SearchStatus search={search} emptyText={strings.noMessagesFound} />}
      />
    </Screen>
  );
}
