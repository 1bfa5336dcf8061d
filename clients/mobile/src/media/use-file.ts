/** Downloads a message's files, and passes them to other apps. */
import { type Attachment, type Client, ClientError, type MessageRow } from '@parley/sdk';
import type { OpenOptions } from '@parley/sdk/media';
import { useConnection } from '@parley/sdk/react';
import { File } from 'expo-file-system';
import { shareAsync } from 'expo-sharing';
import { useEffect, useRef, useState } from 'react';
import { Platform } from 'react-native';
import { useSession } from '../account/session-context.ts';
import { strings } from '../i18n/strings.ts';
import { toFileProblem } from './file-problems.ts';

export interface FileRef {
  readonly conversationId: string;
  readonly row: Pick<MessageRow, 'key' | 'sequence'>;
  readonly index: number;
  readonly file: Attachment;
}

/** Resolves to the URI of a file. */
export type Load = (options: OpenOptions) => Promise<string>;

export interface Download {
  /** From 0 to 1, while the download is in progress. */
  readonly done: number | undefined;
  readonly error: string | undefined;
  readonly start: (use: (uri: string) => unknown) => void;
  readonly cancel: () => void;
}

export function useLoad(ref: FileRef, method: 'open' | 'thumbnail' = 'open'): Load {
  const { files, client } = useSession();
  const { conversationId, row, index, file } = ref;
  const { key, sequence } = row;
  const load: Load = async (options) => {
    const uri = await (sequence === undefined
      ? files?.waiting(key).then((uris) => uris[index])
      : files?.[method](file, { conversationId, sequence }, options));
    if (uri === undefined) throw new Error('the message is no longer pending');
    return uri;
  };
  // The app reconnects whenever the user returns to it, and only a cached file loads meanwhile.
  return (options) => {
    const wasLive = client.connection.get().phase === 'live';
    return load(options).catch(async (error: unknown) => {
      if (wasLive || !(await waitForConnection(client)) || options.signal?.aborted) throw error;
      return load(options);
    });
  };
}

/** Resolves to false if the connection attempt in progress fails or is slow. */
function waitForConnection({ connection }: Client): Promise<boolean> {
  return new Promise((resolve) => {
    const check = (): void => {
      const { phase, slow } = connection.get();
      if ((phase === 'connecting' || phase === 'catching-up') && !slow) return;
      unsubscribe();
      resolve(phase === 'live');
    };
    const unsubscribe = connection.subscribe(check);
    check();
  });
}

export function useDownload(load: Load): Download {
  const [done, setDone] = useState<number>();
  const [error, setError] = useState<string>();
  const running = useRef<AbortController>(undefined);
  useEffect(() => () => running.current?.abort(), []);
  const start = async (use: (uri: string) => unknown): Promise<void> => {
    running.current?.abort();
    const { signal } = (running.current = new AbortController());
    setError(undefined);
    setDone(0);
    try {
      const uri = await load({ signal, onProgress: setDone });
      if (signal.aborted) return;
      setDone(undefined);
      await use(uri);
    } catch (thrown) {
      if (signal.aborted) return;
      setDone(undefined);
      setError(toFileProblem(thrown, strings.fileNotOpened).text);
    }
  };
  const cancel = (): void => {
    running.current?.abort();
    setDone(undefined);
  };
  return { done, error, start: (use) => void start(use), cancel };
}

/** Loads an image at once, and again after a reconnect. A large photo without a thumbnail gets no `uri`. */
export function useImage(ref: FileRef, method: 'open' | 'thumbnail', isWanted = true) {
  const load = useLoad(ref, method);
  const download = useDownload((options) =>
    load(options).catch((error: unknown) => {
      if (error instanceof ClientError && error.reason === 'PAYLOAD_TOO_LARGE') return '';
      throw error;
    }),
  );
  const [uri, setUri] = useState<string>();
  const retry = (): void => download.start((loaded) => setUri(loaded || undefined));
  // The files of a pending message are deleted when the message is sent.
  useEffect(() => {
    if (isWanted) retry();
  }, [ref.row.sequence, isWanted]);
  const isLive = useConnection().phase === 'live';
  useEffect(() => {
    if (isLive && download.error !== undefined) retry();
  }, [isLive]);
  return { ...download, uri, retry };
}

/** iOS goes by the extension, and would copy the file if it were given another type. */
export function shareFile(uri: string, { mimeType }: Pick<Attachment, 'mimeType'>): Promise<void> {
  return shareAsync(uri, Platform.OS === 'android' && mimeType ? { mimeType } : {});
}

/** Uses Quick Look on iOS and another app on Android, or else the share sheet. */
export async function openFile(uri: string, attachment: Attachment): Promise<void> {
  const file = new File(uri);
  // The type follows from the extension, which the user can see, and not from the sender's claim.
  await ((await file.canPreview()) ? file.preview() : shareFile(uri, attachment));
}
