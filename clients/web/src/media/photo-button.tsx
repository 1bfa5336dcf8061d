/** A picker for a profile or group photo. The photo is cropped to a square, uploaded unencrypted and visible to everyone. */
import { type ReactNode, useRef, useState } from 'react';
import { describeLimitOrReason } from '@parley/react/internal/text/limit-text.ts';
import { strings } from '../i18n/strings.ts';
import { CropSheet } from './crop-sheet.tsx';
import { useFiles } from '@parley/react/internal/media/files.tsx';

interface PhotoButtonProps {
  readonly hasPicture: boolean;
  /** An empty ID removes the photo. */
  readonly onChange: (mediaId: string) => Promise<void>;
  readonly note?: string | undefined;
}

export function PhotoButton({ hasPicture, onChange, note: hint }: PhotoButtonProps): ReactNode {
  const files = useFiles();
  const input = useRef<HTMLInputElement>(null);
  const [note, setNote] = useState<string | undefined>(undefined);
  const act = (work: Promise<void>): void => {
    setNote(strings.savingPicture);
    work.then(
      () => setNote(undefined),
      (error: unknown) => setNote(describeLimitOrReason(error)),
    );
  };
  const [photo, setPhoto] = useState<ImageBitmap>();
  const reject = (): void => setNote(strings.crop.unreadable);
  const save = (blob: Blob | null): void => {
    setPhoto(undefined);
    if (blob === null) reject();
    else act(files.upload({ blob }).then(({ mediaId }) => onChange(mediaId)));
  };
  return (
    <>
      <p className="picture-choice">
        <input
          ref={input}
          type="file"
          accept="image/*"
          hidden
          onChange={({ currentTarget }) => {
            const [file] = currentTarget.files ?? [];
            if (file !== undefined)
              createImageBitmap(file, { imageOrientation: 'from-image' }).then(setPhoto, reject);
            currentTarget.value = '';
          }}
        />
        <button type="button" className="link-button" onClick={() => input.current?.click()}>
          {strings.choosePicture}
        </button>
        {hasPicture && (
          <button type="button" className="link-button" onClick={() => act(onChange(''))}>
            {strings.removePicture}
          </button>
        )}
        <span role="status">{note}</span>
        {hint !== undefined && <span className="note">{hint}</span>}
      </p>
      {photo && <CropSheet photo={photo} onSave={save} close={() => setPhoto(undefined)} />}
    </>
  );
}
