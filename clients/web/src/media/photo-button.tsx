/** A picker for a profile or group photo. The photo is cropped to a square, uploaded unencrypted and visible to everyone. */
import { type ReactNode, useRef, useState } from 'react';
import { describeLimitOrReason } from '@parley/react/internal/text/limit-text.ts';
import { strings } from '../i18n/strings.ts';
import { CropSheet } from './crop-sheet.tsx';
import { useFiles } from '@parley/react/internal/media/files.tsx';
import { useAction } from '@parley/react/internal/ui/use-action.ts';

interface PhotoButtonProps {
  readonly hasPicture: boolean;
  /** An empty ID removes the photo. */
  readonly onChange: (mediaId: string) => Promise<void>;
  readonly note?: string | undefined;
}

export function PhotoButton({ hasPicture, onChange, note: hint }: PhotoButtonProps): ReactNode {
  const files = useFiles();
  const input = useRef<HTMLInputElement>(null);
  const { run, isBusy, error, setError } = useAction(describeLimitOrReason);
  const [photo, setPhoto] = useState<ImageBitmap>();
  const reject = (): void => setError(strings.crop.unreadable);
  const save = (blob: Blob | null): void => {
    setPhoto(undefined);
    if (blob === null) reject();
    else run(() => files.upload({ blob }).then(({ mediaId }) => onChange(mediaId)), blob.size);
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
          <button type="button" className="link-button" onClick={() => run(() => onChange(''))}>
            {strings.removePicture}
          </button>
        )}
        <span role="status">{error ?? (isBusy && strings.savingPicture)}</span>
        {hint !== undefined && <span className="note">{hint}</span>}
      </p>
      {photo && <CropSheet photo={photo} onSave={save} close={() => setPhoto(undefined)} />}
    </>
  );
}
