/** Provides the file transfer client and the current conversation to all components that show or send files. */
import type { Attachment, Client, ConversationId, MessageRow, Timeline } from '@parley/sdk';
import { clientFiles, type MediaFiles, type OpenOptions } from '@parley/sdk/media';
import { useClient } from '@parley/sdk/react';
import { createContext, type ReactNode, useContext, useEffect, useMemo, useState } from 'react';
import { getReason } from '../text/reason-text.ts';
import { describeFileError } from './file-error.ts';
import { getFileKind } from './file-kind.ts';
import { loadWithReconnects } from './load-with-reconnects.ts';
import { loadPhoto } from './photo-cache.ts';

export function useFiles(): MediaFiles {
  const files = clientFiles(useClient());
  if (files === undefined)
    throw new TypeError('the client cannot transfer files; create it with media: mediaFiles()');
  return files;
}

interface ConversationScope {
  readonly conversationId: ConversationId;
  readonly timeline: Timeline;
}

const ScopeContext = createContext<ConversationScope | undefined>(undefined);

/** The context provider for a single conversation. */
export function ConversationScopeProvider(
  props: ConversationScope & { readonly children: ReactNode },
): ReactNode {
  const { conversationId, timeline, children } = props;
  const scope = useMemo(() => ({ conversationId, timeline }), [conversationId, timeline]);
  return <ScopeContext.Provider value={scope}>{children}</ScopeContext.Provider>;
}

export function useConversationScope(): ConversationScope {
  const scope = useContext(ScopeContext);
  if (scope === undefined) throw new TypeError('missing ConversationScopeProvider');
  return scope;
}

export interface FileRef {
  readonly row: MessageRow;
  /** The index in the message's attachments, or CARD. */
  readonly index: number;
}

/** A special index that refers to the link preview's image. */
export const LINK_PREVIEW_INDEX = -1;

interface LoadState {
  /** A local object URL. Undefined until the file has been requested and loaded. */
  readonly url?: string;
  /** From 0 to 1 during a download. */
  readonly done?: number;
  /** Explains why the file could not be loaded. */
  readonly failure?: string;
  /** Set with `failure` if the client was not connected. The file loads once it is. */
  readonly isOffline?: boolean;
  /** Set if a photo has no thumbnail, and is too large to show in its place. */
  readonly isTooLarge?: boolean;
}

export interface OpenedFile extends LoadState {
  readonly retry: () => void;
}

/** Anything that loads without a click must use `thumbnail`, whose size is limited. */
type Version = 'original' | 'thumbnail';

/**
 * Opens the file while it is wanted, and cancels the download otherwise. While the user's own files are uploading, the
 * local copies are shown.
 */
export function useOpenedFile(
  { row, index }: FileRef,
  isWanted: boolean,
  version: Version = 'original',
): OpenedFile {
  const { conversationId } = useConversationScope();
  const { key, sequence = 0 } = row;
  const { attachments, card } = row.content ?? {};
  const attachment = index === LINK_PREVIEW_INDEX ? card?.picture : attachments?.[index];
  return useFileUrl(attachment, { index, key, conversationId, sequence, version }, isWanted);
}

/** Like `useOpenedFile`, for use outside a conversation. */
export function useFileUrl(
  attachment: Attachment | undefined,
  location: FileLocation,
  isWanted: boolean,
): OpenedFile {
  const files = useFiles();
  const client = useClient();
  const { connection } = client;
  const { index, key, conversationId, sequence } = location;
  // The URL of a pending message's file stays in use until the sent file has loaded, but never for another file.
  const slot = `${key} ${index}`;
  const [state, setState] = useState<LoadState & { slot: string }>({ slot });
  const [attempt, setAttempt] = useState(0);
  const mediaId = attachment?.mediaId;
  useEffect(() => {
    if (!isWanted || attachment === undefined) return undefined;
    let made = '';
    const canceler = new AbortController();
    const { signal } = canceler;
    const onProgress = (exact: number): void => {
      const done = roundProgress(exact);
      const isKept = (old: typeof state): boolean =>
        old.slot === slot && (old.url !== undefined || old.done === done);
      setState((old) => (isKept(old) ? old : { slot, done }));
    };
    const stop = loadWithReconnects(connection, async () => {
      onProgress(0);
      try {
        const file = await loadFile({ files, client }, attachment, location, {
          signal,
          onProgress,
        });
        if (!signal.aborted) setState({ slot, url: (made = URL.createObjectURL(file)) });
        return true;
      } catch (error) {
        const isTooLarge = getReason(error) === 'PAYLOAD_TOO_LARGE';
        const isOffline = connection.get().phase !== 'live';
        const problem = isTooLarge
          ? { isTooLarge }
          : { failure: describeFileError(error), isOffline };
        if (!signal.aborted) setState({ slot, ...problem });
        return isTooLarge;
      }
    });
    return () => {
      canceler.abort();
      stop();
      if (made !== '') URL.revokeObjectURL(made);
    };
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- the other fields of an existing file never change
  }, [files, connection, conversationId, slot, mediaId, isWanted, sequence === 0, attempt]);
  const retry = (): void => setAttempt((count) => count + 1);
  return isWanted && state.slot === slot ? { ...state, retry } : { retry };
}

/** Limits the renders of a download to a hundred. */
export function roundProgress(done: number): number {
  return Math.floor(done * 100) / 100;
}

interface FileLocation {
  readonly index: number;
  readonly key: string;
  readonly conversationId: ConversationId;
  readonly sequence: number;
  readonly version: Version;
}

async function loadFile(
  { files, client }: { readonly files: MediaFiles; readonly client: Client },
  attachment: Attachment,
  { index, key, conversationId, sequence, version }: FileLocation,
  options: OpenOptions,
): Promise<Blob> {
  const waiting = sequence === 0 ? (await files.waiting(key))[index] : undefined;
  if (waiting !== undefined) return waiting;
  // Until the message reaches the server, it does not have a sequence number that can be used to look up the file.
  const place = { conversationId: sequence === 0 ? '' : conversationId, sequence };
  const isThumbnail = version === 'thumbnail';
  const download = (): Promise<Blob> =>
    files[isThumbnail ? 'thumbnail' : 'open'](attachment, place, options);
  if (sequence === 0 || getFileKind(attachment) !== 'picture') return download();
  const message = { conversation: client.conversation(conversationId), sequence };
  return loadPhoto(attachment, isThumbnail, message, download);
}
