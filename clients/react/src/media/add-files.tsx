/** Stages the files that the user picks, pastes or drops. */
import type { Info } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { type ClipboardEvent, useEffect } from 'react';
import { useHasFeature } from '@parley/sdk/internal';
import { useToast } from '../ui/toasts.tsx';
import { strings } from '../i18n/strings.ts';
import { useConversationScope } from './files.tsx';
import { type StagedFiles, getStagedFiles } from './staged-files.ts';
import { useRoot } from '../ui/host.ts';

export interface Staging {
  readonly staged: StagedFiles;
  readonly hasFiles: boolean;
  /** True if all files are ready to send. */
  readonly isReady: boolean;
  readonly canAdd: boolean;
  readonly onPaste: (e: ClipboardEvent) => void;
}

/** The files to attach to a conversation's next message. */
export function useStaging(info: Info, mayWrite: boolean): Staging {
  const { threadRoot } = useConversationScope().timeline;
  const staged = getStagedFiles(useClient(), info.id, threadRoot);
  const files = useStore(staged);
  const isOffered = useHasFeature()('media', info);
  const canAdd = isOffered && mayWrite;
  useDroppedFiles(canAdd ? staged : undefined, threadRoot !== undefined);
  return {
    staged,
    hasFiles: files.length > 0,
    isReady: files.every(({ ready }) => ready !== undefined),
    canAdd,
    onPaste: (e) => canAdd && pasteFiles(e, staged),
  };
}

/** Files dropped on the thread panel are attached to the thread, and files dropped elsewhere to the conversation. */
function useDroppedFiles(staged: StagedFiles | undefined, isThread: boolean): void {
  const notify = useToast();
  const root = useRoot();
  useEffect(() => {
    if (staged === undefined) return undefined;
    const ended = new AbortController();
    const { signal } = ended;
    const hasFiles = (e: DragEvent): boolean => e.dataTransfer?.types.includes('Files') ?? false;
    const over = (e: DragEvent): void => {
      if (!hasFiles(e)) return;
      e.preventDefault();
      root.dataset['drop'] = '';
    };
    const end = (): void => {
      delete root.dataset['drop'];
    };
    const drop = (e: DragEvent): void => {
      end();
      if (!hasFiles(e)) return;
      e.preventDefault();
      const isOnThread = e.target instanceof Element && e.target.closest('.region-thread') !== null;
      if (isOnThread !== isThread) return;
      const items = [...(e.dataTransfer?.items ?? [])];
      const files = items.filter((item) => item.webkitGetAsEntry()?.isDirectory !== true);
      if (files.length < items.length) notify(strings.folderDropped);
      staged.add(files.flatMap((item) => item.getAsFile() ?? []));
    };
    root.addEventListener('dragover', over, { signal });
    root.addEventListener('dragleave', (e) => root.contains(e.relatedTarget as Node) || end(), {
      signal,
    });
    root.addEventListener('drop', drop, { signal });
    return () => {
      ended.abort();
      end();
    };
  }, [staged, notify, isThread, root]);
}

function pasteFiles(e: ClipboardEvent, staged: StagedFiles): void {
  const { files, types } = e.clipboardData;
  // If the clipboard also contains text, paste that instead. Spreadsheets and similar apps copy both the text and an
  // image of it.
  if (files.length === 0 || types.includes('text/plain')) return;
  e.preventDefault();
  staged.add(files);
}
