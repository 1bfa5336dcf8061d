/** Provides the file transfer client and the current conversation to all components that show or send files. */
import type { Attachment, ConversationId, MessageRow, Timeline } from '@parley/sdk';
import { clientFiles, type MediaFiles } from '@parley/sdk/media';
import { useClient } from '@parley/sdk/react';
import { createContext, type ReactNode, useContext, useEffect, useMemo, useState } from 'react';
import { strings } from '../i18n/strings.ts';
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

export interface OpenedFile {
  /** A local object URL. Undefined until the file has been requested and loaded. */
  readonly url: string | undefined;
  /** Explains why the file could not be loaded. */
  readonly failure?: string | undefined;
}

/** Opens the file as soon as it is needed. While the user's own files are uploading, the local copies are shown. */
export function useOpenedFile({ row, index }: FileRef, isWanted: boolean): OpenedFile {
  const { conversationId } = useConversationScope();
  const { key, sequence = 0 } = row;
  const { attachments, card } = row.content ?? {};
  const attachment = index === LINK_PREVIEW_INDEX ? card?.picture : attachments?.[index];
  return useFileUrl(attachment, { index, key, conversationId, sequence }, isWanted);
}

/** Like `useOpenedFile`, for use outside a conversation. */
export function useFileUrl(
  attachment: Attachment | undefined,
  { index, key, conversationId, sequence }: Omit<FileLocation, 'attachment'>,
  isWanted: boolean,
): OpenedFile {
  const files = useFiles();
  const { connection } = useClient();
  const [opened, setOpened] = useState<OpenedFile>({ url: undefined });
  const mediaId = attachment?.mediaId;
  useEffect(() => {
    if (!isWanted || attachment === undefined) return undefined;
    let made = '';
    let isOver = false;
    const place = { attachment, index, key, conversationId, sequence };
    const stop = loadWithReconnects(connection, async () => {
      let failure: string | undefined;
      const file = await loadFile(files, place).catch((error: unknown): undefined => {
        failure = describeFileError(error, strings.fileNotLoaded);
      });
      if (isOver) return false;
      if (file !== undefined) made = URL.createObjectURL(file);
      setOpened({ url: file && made, failure });
      return file !== undefined;
    });
    return () => {
      isOver = true;
      stop();
      if (made !== '') URL.revokeObjectURL(made);
    };
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- the other fields of an existing file never change
  }, [files, connection, conversationId, key, mediaId, index, isWanted, sequence === 0]);
  return opened;
}

interface FileLocation {
  readonly attachment: Attachment;
  readonly index: number;
  readonly key: string;
  readonly conversationId: ConversationId;
  readonly sequence: number;
}

async function loadFile(files: MediaFiles, location: FileLocation): Promise<Blob> {
  const { attachment, index, key, conversationId, sequence } = location;
  const waiting = sequence === 0 ? (await files.waiting(key))[index] : undefined;
  if (waiting !== undefined) return waiting;
  // Until the message reaches the server, it does not have a sequence number that can be used to look up the file.
  const download = (): Promise<Blob> =>
    files.open(attachment, { conversationId: sequence === 0 ? '' : conversationId, sequence });
  if (sequence === 0 || getFileKind(attachment) !== 'picture') return download();
  return loadPhoto(attachment, download);
}
