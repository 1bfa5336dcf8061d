/** Opens the Threads screen. It appears once the user follows a thread. */
import { followedThreads } from '@parley/sdk';
import { useHasFeature } from '@parley/sdk/internal';
import { useClient, useStore } from '@parley/sdk/react';
import { StyleSheet, View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { useRoutes } from '../routes.ts';
import { IconButton } from '../ui/controls.tsx';
import { useColors } from '../ui/theme.ts';

export function ThreadsButton() {
  const navigation = useRoutes();
  const { accent, surface } = useColors();
  const { threads = [], unreadThreads, failed } = useStore(followedThreads(useClient()));
  const hasThreads = useHasFeature()('threads');
  // After a failure, the screen shows the error and offers a retry.
  if (!hasThreads || (threads.length === 0 && failed === undefined)) return null;
  const { threads: name } = strings.views;
  return (
    <View>
      <IconButton
        icon="thread"
        label={unreadThreads > 0 ? `${name} · ${strings.unreadCount(unreadThreads)}` : name}
        onPress={() => navigation.navigate('threads')}
      />
      {unreadThreads > 0 && (
        <View style={[styles.dot, { backgroundColor: accent, borderColor: surface }]} />
      )}
    </View>
  );
}

const styles = StyleSheet.create({
  dot: {
    position: 'absolute',
    top: 6,
    end: 5,
    width: 14,
    height: 14,
    borderRadius: 7,
    borderWidth: 2,
    pointerEvents: 'none',
  },
});
