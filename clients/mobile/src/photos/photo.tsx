/** A photo in a message, and its full-screen view. */
import type { Attachment, MessageRow } from '@parley/sdk';
import { useConnection } from '@parley/sdk/react';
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
  const { uri, hasFailed, retry, fail } = usePhoto(props, 'thumbnail');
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
            <FullPhoto {...props} thumbnailUri={uri} />
          </View>
        </Modal>
      )}
    </>
  );
}

function FullPhoto({ thumbnailUri, ...props }: PhotoProps & { readonly thumbnailUri: string }) {
  const { uri = thumbnailUri } = usePhoto(props, 'open');
  return <Image source={{ uri }} resizeMode="contain" style={{ flex: 1 }} />;
}

/** Loads the photo, and tries again after a reconnect. */
function usePhoto({ conversationId, row, attachment }: PhotoProps, method: 'thumbnail' | 'open') {
  const { files } = useSession();
  const isLive = useConnection().phase === 'live';
  const [state, setState] = useState<{ uri?: string; sequence?: number; hasFailed?: boolean }>({});
  const [retries, setRetries] = useState(0);
  const { key, sequence = 0 } = row;
  useEffect(() => {
    // The file of a pending message is deleted when the message is sent.
    if (state.sequence === sequence || files === undefined) return undefined;
    let isCurrent = true;
    setState(({ uri }) => (uri === undefined ? {} : { uri }));
    const load = async (): Promise<string> => {
      // The app sends one photo per message.
      const [waiting] = sequence === 0 ? await files.waiting(key) : [];
      return waiting ?? files[method](attachment, { conversationId, sequence });
    };
    load().then(
      (uri) => isCurrent && setState({ uri, sequence }),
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
