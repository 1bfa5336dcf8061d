/** A photo in a message, and its full-screen view. */
import type { Attachment, MessageRow } from '@parley/sdk';
import { useConnection } from '@parley/sdk/react';
import { encodeBlob } from '@parley/sdk/react-native';
import { useEffect, useState } from 'react';
import { ActivityIndicator, Image, Modal, Pressable, StyleSheet, View } from 'react-native';
import { useSafeAreaInsets } from 'react-native-safe-area-context';
import { useSession } from '../account/session-context.ts';
import { IconButton, Label } from '../ui/controls.tsx';
import { useColors } from '../ui/theme.ts';
import { strings } from '../i18n/strings.ts';

interface PhotoProps {
  readonly conversationId: string;
  readonly row: MessageRow;
  readonly attachment: Attachment;
  readonly onLongPress: () => void;
}

const WIDTH = 240;

export function Photo(props: PhotoProps) {
  const colors = useColors();
  const { top } = useSafeAreaInsets();
  const [isOpen, setOpen] = useState(false);
  const { uri, hasFailed, retry, fail } = usePhoto(props);
  const ratio = (props.attachment.height || 3) / (props.attachment.width || 4);
  const height = Math.min(320, Math.max(96, WIDTH * ratio));
  return (
    <>
      <Pressable
        role="button"
        aria-label={hasFailed ? undefined : uri ? strings.viewPhoto : strings.loadingPhoto}
        onPress={() => (hasFailed ? retry() : setOpen(uri !== undefined))}
        onLongPress={props.onLongPress}
        style={[styles.frame, { height, backgroundColor: colors.inset }]}
      >
        {uri !== undefined && (
          <Image source={{ uri }} onError={fail} style={StyleSheet.absoluteFill} />
        )}
        {hasFailed && (
          <Label size="small" color="muted">
            {strings.photoFailed}
          </Label>
        )}
        {uri === undefined && !hasFailed && <ActivityIndicator aria-hidden color={colors.accent} />}
      </Pressable>
      {isOpen && uri !== undefined && (
        <Modal
          aria-label={strings.photo}
          animationType="fade"
          onRequestClose={() => setOpen(false)}
        >
          <View style={{ flex: 1, paddingTop: top, backgroundColor: colors.canvas }}>
            <IconButton icon="close" label={strings.close} onPress={() => setOpen(false)} />
            <Image source={{ uri }} resizeMode="contain" style={{ flex: 1 }} />
          </View>
        </Modal>
      )}
    </>
  );
}

/** Loads the photo, and tries again after a reconnect. */
function usePhoto({ conversationId, row, attachment }: PhotoProps) {
  const { media } = useSession();
  const isLive = useConnection().phase === 'live';
  const [state, setState] = useState<{ uri?: string; hasFailed?: boolean }>({});
  const [retries, setRetries] = useState(0);
  const { key, sequence = 0 } = row;
  useEffect(() => {
    if (state.uri !== undefined || media === undefined) return undefined;
    let isCurrent = true;
    setState({});
    const load = async (): Promise<string> => {
      // The app sends one photo per message.
      const [waiting] = sequence === 0 ? await media.waiting(key) : [];
      const blob = waiting ?? (await media.open(attachment, { conversationId, sequence }));
      return `data:${blob.type};base64,${await encodeBlob(blob)}`;
    };
    load().then(
      (uri) => isCurrent && setState({ uri }),
      () => isCurrent && setState({ hasFailed: true }),
    );
    return () => {
      isCurrent = false;
    };
  }, [attachment.mediaId, sequence, isLive, retries]);
  return {
    ...state,
    retry: () => setRetries(retries + 1),
    fail: () => setState({ hasFailed: true }),
  };
}

const styles = StyleSheet.create({
  frame: {
    width: WIDTH,
    maxWidth: '100%',
    borderRadius: 12,
    marginVertical: 4,
    overflow: 'hidden',
    alignItems: 'center',
    justifyContent: 'center',
  },
});
