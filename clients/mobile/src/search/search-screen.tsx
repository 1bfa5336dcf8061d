/** Searches the messages of one chat or of all chats. The SDK adds the encrypted messages on this device. */
import type { FoundMessage } from '@parley/sdk';
import { useHasFeature } from '@parley/sdk/internal';
import { divideClusters } from '@parley/sdk/markup';
import { useClient, useConnection, useInfo, useMe, useStore } from '@parley/sdk/react';
import { useEffect, useMemo, useState } from 'react';
import { FlatList, Pressable, StyleSheet, Text, View } from 'react-native';
import { Avatar, useName } from '../account/avatar.tsx';
import { isolate } from '@parley/sdk/portable/i18n/catalog';
import { getDirectionMark } from '@parley/sdk/portable/text/text-direction';
import { language, strings } from '../i18n/strings.ts';
import { SearchField } from '../ui/search-field.tsx';
import { useTitle } from '../account/use-title.ts';
import type { ScreenProps } from '../routes.ts';
import { Button, Label } from '../ui/controls.tsx';
import { Header, Note, Screen } from '../ui/screen.tsx';
import { useColors } from '../ui/theme.ts';
import { formatShort } from '../ui/time.ts';

const DEBOUNCE_MS = 300;

export function SearchScreen({ navigation, route }: ScreenProps<'search'>) {
  const client = useClient();
  const scope = route.params?.conversationId;
  const info = useStore(scope === undefined ? undefined : client.conversation(scope).info);
  const isLive = useConnection().phase === 'live';
  const isOffered = useHasFeature()('search') || client.encrypted !== undefined;
  const [input, setInput] = useState('');
  const [text, setText] = useState('');
  useEffect(() => client.encrypted?.prepareSearch(), [client]);
  useEffect(() => {
    const timer = setTimeout(() => setText(input.trim()), DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [input]);
  const search = useMemo(
    () => (text !== '' && isOffered ? client.search({ text, in: scope ?? '' }) : undefined),
    [client, text, scope, isOffered],
  );
  const found = useStore(search);
  const describe = (): string => {
    if (!isOffered) return strings.searchUnavailable;
    if (found === undefined) {
      if (info) return info.encrypted ? strings.searchedLocally : '';
      return client.encrypted ? strings.searchReachesServer : '';
    }
    if (found.state === 'failed') return strings.searchFailed;
    if (found.state === 'searching' || found.hasMore)
      return isLive ? strings.looking : strings.searchOffline;
    if (found.incomplete) return strings.searchIncomplete;
    return found.hits.length === 0 ? strings.noMessagesFound : '';
  };
  const open = ({ conversationId, sequence }: FoundMessage): void =>
    scope === undefined
      ? navigation.push('chat', { conversationId, sequence })
      : navigation.popTo('chat', { conversationId, sequence });
  const title = scope === undefined ? strings.searchMessages : strings.searchChat;
  return (
    <Screen>
      <Header title={title} subtitle={info?.name ?? ''} onBack={() => navigation.goBack()} />
      <SearchField label={title} autoFocus value={input} onChange={setInput} />
      <FlatList
        data={found?.hits}
        keyExtractor={(hit) => `${hit.conversationId}/${hit.sequence}`}
        keyboardShouldPersistTaps="handled"
        keyboardDismissMode="on-drag"
        renderItem={({ item }) => (
          <Result hit={item} isScoped={scope !== undefined} onPress={() => open(item)} />
        )}
        onEndReached={
          found?.hasMore && found.state === 'found' ? () => void search?.more() : undefined
        }
        ListFooterComponent={
          <View aria-live="polite">
            <Note text={describe()} />
            {found?.state === 'failed' && (
              <Button label={strings.tryAgain} onPress={() => void search?.more()} />
            )}
          </View>
        }
      />
    </Screen>
  );
}

function Result({
  hit,
  isScoped,
  onPress,
}: {
  hit: FoundMessage;
  isScoped: boolean;
  onPress: () => void;
}) {
  const colors = useColors();
  const { snippet, highlights, senderUserId } = hit;
  const info = useInfo(useClient().conversation(hit.conversationId));
  const title = useTitle(info);
  const name = useName(senderUserId);
  const sender = useMe().userId === senderUserId ? strings.youName : name;
  const edges = [0, ...highlights.flatMap(({ offset = 0, length }) => [offset, offset + length])];
  const { id, peer, picture } = info;
  return (
    <Pressable
      role="button"
      onPress={onPress}
      style={({ pressed }) => [styles.result, pressed && { backgroundColor: colors.field }]}
    >
      <Avatar
        id={id}
        size={44}
        {...(isScoped ? { name, peer: senderUserId } : { name: info.name, peer, picture })}
      />
      <View style={{ flex: 1 }}>
        <View style={{ flexDirection: 'row', alignItems: 'center', gap: 8 }}>
          <Label size="title" numberOfLines={1} style={{ flex: 1 }}>
            {isScoped ? sender : title}
          </Label>
          <Label size="small" color="muted">
            {formatShort(hit.timeMs)}
          </Label>
        </View>
        <Label color="muted" numberOfLines={2}>
          {getDirectionMark(snippet)}
          {!isScoped && senderUserId !== peer && `${isolate(sender, language)}: `}
          {edges.map((from, i) => (
            <Text key={i} style={i % 2 === 1 && { color: colors.text, fontWeight: '700' }}>
              {divideClusters(snippet.slice(from, edges[i + 1]))}
            </Text>
          ))}
        </Label>
      </View>
    </Pressable>
  );
}

const styles = StyleSheet.create({
  result: {
    flexDirection: 'row',
    alignItems: 'center',
    gap: 12,
    paddingHorizontal: 16,
    paddingVertical: 8,
  },
});
