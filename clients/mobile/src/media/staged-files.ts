/** The files that will be attached to the next message of a chat or thread. */
import type { MessageRef, SendOptions } from '@parley/sdk';
import { ATTACHMENTS_MAX } from '@parley/sdk/internal';
import { useStore } from '@parley/sdk/react';
import type { DraftFile, LocalFile, NativeSession } from '@parley/sdk/react-native';
import { File, Paths } from 'expo-file-system';
import { useEffect, useRef, useState } from 'react';
import { Platform } from 'react-native';
import { useSession } from '../account/session-context.ts';
import { strings } from '../i18n/strings.ts';
import { showToast } from '../ui/toast.tsx';
import { type FileProblem, toFileProblem } from './file-problems.ts';
import { type PickedFile, takePendingFiles } from './pick-files.ts';
import { prepareFile } from './prepare-file.ts';
import { deleteTemporaryFile, listTemporaryFiles } from './temporary-files.ts';

export interface StagedFiles {
  /** Includes the files that are being prepared. */
  readonly count: number;
  readonly files: readonly DraftFile[];
  readonly problem: FileProblem | undefined;
  setProblem(problem: FileProblem | undefined): void;
  /** Resolves when the picker closes. The files appear once they are prepared. */
  pick(open: () => Promise<PickedFile[]>): Promise<void>;
  add(file: LocalFile): Promise<void>;
  remove(file: DraftFile): void;
  /** Waits for the files that are being prepared, and sends nothing if one of them fails. */
  send(send: (files: NonNullable<SendOptions['files']>) => MessageRef): Promise<void>;
}

export function useStagedFiles(key: string): StagedFiles {
  const session = useSession();
  const { draftFiles } = session;
  const select = (all: readonly DraftFile[] = []) => all.filter((each) => each.draftKey === key);
  const files = select(useStore(draftFiles));
  const [preparing, setPreparing] = useState(0);
  const [problem, setProblem] = useState<FileProblem>();
  /** Resolves to false if a file was rejected. */
  const work = useRef<Promise<boolean>>(undefined);
  const count = files.length + preparing;
  const stage = async (picked: PickedFile[], before: Promise<boolean> | undefined) => {
    let isComplete = (await before) ?? true;
    for (const file of picked) {
      const rejection = await stageFile(session, key, file);
      setPreparing((left) => left - 1);
      if (rejection !== undefined) setProblem(rejection);
      isComplete &&= rejection === undefined;
    }
    return isComplete;
  };
  return {
    count,
    files,
    problem,
    setProblem,
    async pick(open) {
      setProblem(undefined);
      savePickerTarget(session, key);
      const picked = await open().finally(() => savePickerTarget(session, undefined));
      setPreparing((left) => left + picked.length);
      const staging = stage(picked, work.current).finally(() => {
        if (work.current === staging) work.current = undefined;
      });
      work.current = staging;
    },
    add: async (file) => draftFiles?.add(key, file),
    remove: (file) => void draftFiles?.remove([file]).catch(() => undefined),
    async send(send) {
      if (work.current !== undefined && !(await work.current)) return;
      const sent = select(draftFiles?.get());
      send(sent.map(({ file }) => file));
      setProblem(undefined);
      // The message has its own record of the files, so a failure here is not a failure to send.
      await draftFiles?.remove(sent).catch(() => undefined);
    },
  };
}

/** Stages the files that Android kept for the app, and deletes the copies that a crash left behind. */
export function useRecoveredFiles(): void {
  const session = useSession();
  useEffect(() => {
    const recover = async (): Promise<void> => {
      const leftovers = listTemporaryFiles();
      const picked = await takePendingFiles();
      const [owner, key] = picked.length > 0 ? getTargetFile().textSync().split('\n') : [];
      savePickerTarget(session, undefined);
      if (key !== undefined && owner === getOwner(session))
        for (const file of picked)
          showToast((await stageFile(session, key, file))?.text ?? strings.fileRecovered);
      for (const uri of [...leftovers, ...picked.map((file) => file.uri)]) deleteTemporaryFile(uri);
    };
    recover().catch(() => undefined);
  }, [session]);
}

async function stageFile(
  { files, draftFiles }: NativeSession,
  key: string,
  picked: PickedFile,
): Promise<FileProblem | undefined> {
  const { kind, name, mimeType, sizeBytes } = picked;
  try {
    const staged = draftFiles?.get().filter(({ draftKey }) => draftKey === key) ?? [];
    if (staged.length >= ATTACHMENTS_MAX) return { text: strings.tooManyFiles(ATTACHMENTS_MAX) };
    if (sizeBytes === 0) return { text: strings.fileRejected(name, strings.fileEmpty) };
    // A photo's size and type are about to change.
    if (kind !== 'photo') await files?.check(mimeType, sizeBytes ?? 0);
    await prepareFile(picked, async (file) => draftFiles?.add(key, file));
    return undefined;
  } catch (error) {
    const { text } = toFileProblem(error, kind === 'photo' ? strings.badPhoto : strings.badFile);
    return { text: strings.fileRejected(name, text) };
  } finally {
    deleteTemporaryFile(picked.uri);
  }
}

/** Android does not remember which chat opened the picker. */
function savePickerTarget(session: NativeSession, key: string | undefined): void {
  if (Platform.OS !== 'android') return;
  try {
    if (key === undefined) getTargetFile().delete();
    else getTargetFile().writeSync(`${getOwner(session)}\n${key}`);
  } catch {
    // The picker works without the file, unless Android destroys the app.
  }
}

function getTargetFile(): File {
  return new File(Paths.cache.uri, 'picker-target');
}

function getOwner({ url, client }: NativeSession): string {
  return `${url} ${client.me.get().userId}`;
}
