/** The conversation list. */
import type { ConversationRow, Filter } from '@parley/sdk';
import { useConnection, useConversations, useMe } from '@parley/sdk/react';
import { useState } from 'react';
import { FlatList, Pressable, StyleSheet, View } from 'react-native';
import { AccountNotice } from '../encryption/notices.tsx';
import { strings } from '../i18n/strings.ts';
import { SearchField } from '../ui/search-field.tsx';
import type { ScreenProps } from '../routes.ts';
import { IconButton, Label } from '../ui/controls.tsx';
import { EmptyState, Header, Note, Screen, Spinner } from '../ui/screen.tsx';
import { useColors } from '../ui/theme.ts';
import { ChatMenu } from './chat-menu.tsx';
import { ListRow } from './list-row.tsx';

/** The largest window that the SDK returns. */
const ROWS_MAX = 200;
const FILTERS = [
  ['all', strings.filters.all],
  ['unread', strings.views.unread],
  ['groups', strings.filters.groups],
  ['archived', strings.archived],
] as const;

export function ListScreen({ navigation }: ScreenProps<'list'>) {
  const [filter, setFilter] = useState<Filter>('all');
  const [text, setText] = useState('');
  const [selected, setSelected] = useState<ConversationRow>();
  const [{ rows, total, freshness }] = useConversations({ filter, text }, ROWS_MAX);
  const isGuest = useMe().kind === 'guest';
  const { phase, slow } = useConnection();
  const isUnfiltered = filter === 'all' && text === '';
  const isLoading =
    freshness === 'catching-up' || (isUnfiltered && phase === 'connecting' && !slow);
  const hint = isUnfiltered && !isGuest ? strings.emptyListHint : strings.emptyFilterHint;
  return (
    <Screen>
      <Header title={strings.views.chats}>
        {!isGuest && (
          <IconButton
            icon="search"
            label={strings.searchMessages}
            onPress={() => navigation.navigate('search')}
          />
        )}
        <IconButton
          icon="settings"
          label={strings.settings}
          onPress={() => navigation.navigate('settings')}
        />
        {!isGuest && (
          <IconButton
            icon="compose"
            label={strings.newMessage}
            onPress={() => navigation.navigate('newMessage')}
          />
        )}
      </Header>
      <FlatList
        data={rows}
        contentContainerStyle={{ flexGrow: 1 }}
        renderItem={({ item }) => <ListRow row={item} onMenu={setSelected} />}
        keyboardShouldPersistTaps="handled"
        keyboardDismissMode="on-drag"
        ListHeaderComponent={
          <>
            <AccountNotice />
            <SearchField label={strings.searchChats} value={text} onChange={setText} />
            <Filters filter={filter} onChange={setFilter} />
          </>
        }
        ListFooterComponent={total > ROWS_MAX ? <Note text={strings.olderChatsHint} /> : undefined}
        ListEmptyComponent={
          isLoading ? <Spinner /> : <EmptyState title={strings.noChats} text={hint} />
        }
      />
      {selected && <ChatMenu id={selected.id} onClose={() => setSelected(undefined)} />}
    </Screen>
  );
}

function Filters({ filter, onChange }: { filter: Filter; onChange: (filter: Filter) => void }) {
  const colors = useColors();
  return (
    <View role="radiogroup" aria-label={strings.filter} style={styles.filters}>
      {FILTERS.map(([name, label]) => (
        <Pressable
          key={name}
          role="radio"
          aria-checked={name === filter}
          hitSlop={6}
          onPress={() => onChange(name)}
          style={[
            styles.filter,
            { backgroundColor: name === filter ? colors.accent : colors.field },
          ]}
        >
          <Label size="small" color={name === filter ? 'onAccent' : 'muted'} style={styles.bold}>
            {label}
          </Label>
        </Pressable>
      ))}
    </View>
  );
}

const styles = StyleSheet.create({
  filters: {
    flexDirection: 'row',
    flexWrap: 'wrap',
    gap: 8,
    paddingHorizontal: 16,
    paddingVertical: 6,
  },
  filter: { paddingHorizontal: 14, paddingVertical: 7, borderRadius: 16 },
  bold: { fontWeight: '600' },
});
