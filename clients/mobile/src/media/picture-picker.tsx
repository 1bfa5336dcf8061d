/** Chooses, crops and uploads a profile or group picture. */
import { useAction } from '@parley/sdk/internal';
import type { ImagePickerOptions } from 'expo-image-picker';
import { type ReactNode, useState } from 'react';
import { useSession } from '../account/session-context.ts';
import { strings } from '../i18n/strings.ts';
import { Row } from '../ui/rows.tsx';
import { Sheet } from '../ui/sheet.tsx';
import { toFileProblem } from './file-problems.ts';
import { capture, pickFromLibrary } from './pick-files.ts';
import { preparePicture } from './prepare-file.ts';
import { ProblemText } from './problem-text.tsx';
import { deleteTemporaryFile } from './temporary-files.ts';

const OPTIONS: ImagePickerOptions = { mediaTypes: 'images', allowsEditing: true, aspect: [1, 1] };

export function usePicturePicker(onUploaded: (mediaId: string) => Promise<unknown>): {
  open(): void;
  isBusy: boolean;
  element: ReactNode;
} {
  const { files, media } = useSession();
  const [isOpen, setOpen] = useState(false);
  const { run, isBusy, error, setError } = useAction((thrown) =>
    toFileProblem(thrown, strings.badPhoto),
  );
  const choose = async (pick: typeof capture): Promise<void> => {
    const [picked] = await pick(OPTIONS);
    if (picked === undefined || files === undefined || media === undefined) return;
    await preparePicture(picked.uri, async (file) => {
      await onUploaded((await media.upload(await files.attach(file))).mediaId);
    }).finally(() => deleteTemporaryFile(picked.uri));
    setOpen(false);
  };
  const title = isBusy ? strings.savingPicture : strings.choosePicture;
  const element = isOpen && (
    <Sheet title={title} isMenu onClose={() => setOpen(false)}>
      <Row
        icon="photo"
        title={strings.photoLibrary}
        onPress={() => run(() => choose(pickFromLibrary))}
      />
      <Row icon="camera" title={strings.takePhoto} onPress={() => run(() => choose(capture))} />
      <ProblemText problem={error} />
    </Sheet>
  );
  const open = (): void => {
    setError(undefined);
    setOpen(true);
  };
  return { open, isBusy, element };
}
