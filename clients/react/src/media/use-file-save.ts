/** Downloads a file and passes it to the browser. The download continues after its message has left the screen. */
import type { Attachment } from '@parley/sdk';
import type { FilePlace } from '@parley/sdk/media';
import { useEffect, useRef, useState, useSyncExternalStore } from 'react';
import { strings } from '../i18n/strings.ts';
import { getReason } from '../text/reason-text.ts';
import { useToast } from '../ui/toasts.tsx';
import { describeFileError } from './file-error.ts';
import { roundProgress, useFiles } from './files.tsx';
import { saveBlob } from './save.ts';

interface RunningSave {
  readonly done: number;
  readonly canceler: AbortController;
}

interface FileSave {
  /** From 0 to 1 during a download, and otherwise undefined. */
  readonly done: number | undefined;
  /** Explains why the last download failed. If the message has left the screen, a toast shows this instead. */
  readonly failure: string | undefined;
  /** Does nothing during a download. */
  readonly start: () => void;
  readonly cancel: () => void;
}

/** By media ID. */
const running = new Map<string, RunningSave>();
const listeners = new Set<() => void>();

export function useFileSave(file: Attachment, place: FilePlace): FileSave {
  const files = useFiles();
  const notify = useToast();
  const { mediaId } = file;
  const [failure, setFailure] = useState<string>();
  const isMounted = useRef(false);
  useEffect(() => {
    isMounted.current = true;
    return () => void (isMounted.current = false);
  }, []);
  const getDone = (): number | undefined => running.get(mediaId)?.done;
  const start = (): void => {
    if (running.has(mediaId)) return;
    const canceler = new AbortController();
    const onProgress = (done: number): void =>
      setSave(mediaId, { done: roundProgress(done), canceler });
    const name = file.name || strings.file;
    setFailure(undefined);
    onProgress(0);
    files
      .open(file, place, { signal: canceler.signal, onProgress })
      .finally(() => setSave(mediaId, undefined))
      .then(
        (blob) => saveBlob(blob, name),
        (error: unknown) => {
          if (getReason(error) === 'CANCELED') return;
          if (isMounted.current) setFailure(describeFileError(error));
          else notify(`${strings.notDownloaded(name)} ${describeFileError(error)}`);
        },
      );
  };
  return {
    done: useSyncExternalStore(subscribe, getDone, getDone),
    failure,
    start,
    cancel: () => running.get(mediaId)?.canceler.abort(),
  };
}

function setSave(mediaId: string, save: RunningSave | undefined): void {
  if (save === undefined) running.delete(mediaId);
  else running.set(mediaId, save);
  for (const listener of listeners) listener();
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}
