/** The conversation list. */
import type { ConversationRow, Filter } from '@parley/sdk';
import { useClient, useConversations, useInfo } from '@parley/sdk/react';
import { useMemo, useState } from 'react';
import { FlatList, Pressable, StyleSheet, TextInput, View } from 'react-native';
import { summarize } from '../chat/content.ts';
import { Receipt } from '../chat/receipt.tsx';
import { Line } from '../chat/service-line.tsx';
import { Avatar, useName } from '../account/avatar.tsx';
import { IconButton, Label } from '../ui/controls.tsx';
import { EmptyState, Header, Screen, Spinner } from '../ui/screen.tsx';
import { useColors } from '../ui/theme.ts';
import { formatDay, formatTime, isSameDay } from '../ui/time.ts';
import { prefixSender } from '../i18n/catalog.ts';
import { strings } from '../i18n/strings.ts';

interface ListProps {
  readonly onOpen: (conversationId: string) => void;
  readonly onNewMessage: () => void;
  readonly onSettings: () => void;
}

/** The largest window that the SDK returns. */
const ROWS_MAX = 200;
const FILTERS = [
  ['all', strings.all],
  ['unread', strings.unread],
  ['groups', strings.groups],
  ['archived', strings.archived],
] as const;

export function ListScreen({ onOpen, onNewMessage, onSettings }: ListProps) {
  const colors = useColors();
  const [filter, setFilter] = useState<Filter>('all');
  const [text, setText] = useState('');
  const [{ rows, total, freshness }] = useConversations({ filter, text }, ROWS_MAX);
  const hint = filter === 'all' && text === '' ? strings.emptyListHint : strings.emptyFilterHint;
  return (
    <Screen>
      <Header title={strings.chats}>
        <IconButton icon="settings" label={strings.settings} onPress={onSettings} />
        <IconButton icon="compose" label={strings.newMessage} onPress={onNewMessage} />
      </Header>
      <TextInput
        aria-label={strings.searchChats}
        placeholder={strings.searchChats}
        placeholderTextColor={colors.muted}
        autoCorrect={false}
        clearButtonMode="always"
        value={text}
        onChangeText={setText}
        style={[styles.search, { color: colors.text, backgroundColor: colors.field }]}
      />
      <Filters filter={filter} onChange={setFilter} />
      <FlatList
        data={rows}
        contentContainerStyle={{ flexGrow: 1 }}
        renderItem={({ item }) => <ListRow row={item} onPress={() => onOpen(item.id)} />}
        keyboardShouldPersistTaps="handled"
        ListFooterComponent={<>{total > ROWS_MAX && <Line text={strings.olderChatsHint} />}</>}
        ListEmptyComponent={
          freshness === 'catching-up' ? (
            <Spinner />
          ) : (
            <EmptyState title={strings.noChats} text={hint} />
          )
        }
      />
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

function ListRow({ row, onPress }: { row: ConversationRow; onPress: () => void }) {
  const colors = useColors();
  const { last, unread, timeMs } = row;
  const preview = usePreview(row);
  const name = row.name || strings.conversation;
  return (
    <Pressable
      role="button"
      onPress={onPress}
      style={({ pressed }) => [styles.row, pressed && { backgroundColor: colors.field }]}
    >
      <Avatar id={row.id} name={name} peer={row.peer} picture={row.picture} />
      <View style={{ flex: 1, gap: 2 }}>
        <View style={styles.line}>
          <Label size="title" numberOfLines={1} style={{ flex: 1 }}>
            {row.channel ? `#${name}` : name}
          </Label>
          {timeMs > 0 && (
            <Label size="small" color={unread > 0 ? 'accent' : 'muted'}>
              {isSameDay(timeMs, Date.now()) ? formatTime(timeMs) : formatDay(timeMs)}
            </Label>
          )}
        </View>
        <View style={styles.line}>
          <Label color="muted" numberOfLines={1} style={{ flex: 1, fontSize: 15 }}>
            {preview}
          </Label>
          <Receipt state={last?.state} />
          {(unread > 0 || row.markedUnread) && (
            <View
              role="img"
              aria-label={unread > 0 ? strings.unreadCount(unread) : strings.unread}
              style={[styles.badge, { backgroundColor: row.muted ? colors.muted : colors.accent }]}
            >
              {unread > 0 && (
                <Label size="small" color="onAccent" style={styles.bold}>
                  {unread > 99 ? '99+' : unread}
                </Label>
              )}
            </View>
          )}
        </View>
      </View>
    </Pressable>
  );
}

function usePreview({ id, kind, last, draft, typing }: ConversationRow): string {
  const client = useClient();
  const { encrypted } = useInfo(useMemo(() => client.conversation(id), [client, id]));
  const sender = useName(last?.sender);
  if (encrypted) return strings.encryptedOpenInYourBrowser;
  if (typing.length > 0) return strings.typing;
  if (draft) return strings.draft(draft);
  if (last === undefined) return strings.noMessagesYet;
  return kind === 'group'
    ? prefixSender(last.mine ? strings.youName : sender, summarize(last))
    : summarize(last);
}

const styles = StyleSheet.create({
  search: {
    minHeight: 40,
    marginHorizontal: 16,
    marginTop: 10,
    paddingHorizontal: 14,
    borderRadius: 12,
    fontSize: 16,
  },
  filters: {
    flexDirection: 'row',
    flexWrap: 'wrap',
    gap: 8,
    paddingHorizontal: 16,
    paddingVertical: 10,
  },
  filter: { paddingHorizontal: 14, paddingVertical: 7, borderRadius: 16 },
  row: {
    flexDirection: 'row',
    alignItems: 'center',
    gap: 12,
    paddingHorizontal: 16,
    paddingVertical: 10,
  },
  line: { flexDirection: 'row', alignItems: 'center', gap: 8 },
  badge: {
    minWidth: 22,
    minHeight: 22,
    paddingHorizontal: 6,
    borderRadius: 11,
    alignItems: 'center',
    justifyContent: 'center',
  },
  bold: { fontWeight: '600' },
});
