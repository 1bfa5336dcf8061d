/** A picker for a profile or group photo. The photo is cropped to a square, uploaded unencrypted and visible to everyone. */
import { type ReactNode, useRef, useState } from 'react';
import { getReason, describeReason } from '../text/reason-text.ts';
import { strings } from '../i18n/strings.ts';
import { useFiles } from './files.tsx';

interface PhotoButtonProps {
  readonly hasPicture: boolean;
  /** An empty ID removes the photo. */
  readonly onChange: (mediaId: string) => Promise<void>;
  readonly note?: string | undefined;
}

const SIDE = 384;

export function PhotoButton({ hasPicture, onChange, note: hint }: PhotoButtonProps): ReactNode {
  const files = useFiles();
  const input = useRef<HTMLInputElement>(null);
  const [note, setNote] = useState<string | undefined>(undefined);
  const act = (work: Promise<void>): void => {
    setNote(strings.savingPicture);
    work.then(
      () => setNote(undefined),
      (error: unknown) => setNote(describeReason(getReason(error))),
    );
  };
  const send = async (file: File): Promise<void> => {
    const { mediaId } = await files.upload({ blob: await cropToSquare(file) });
    await onChange(mediaId);
  };
  return (
    <p className="picture-choice">
      <input
        ref={input}
        type="file"
        accept="image/*"
        hidden
        onChange={({ currentTarget }) => {
          const [file] = currentTarget.files ?? [];
          if (file !== undefined) act(send(file));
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
  );
}

async function cropToSquare(file: File): Promise<Blob> {
  const bitmap = await createImageBitmap(file, { imageOrientation: 'from-image' });
  const side = Math.min(bitmap.width, bitmap.height);
  const canvas = document.createElement('canvas');
  canvas.width = SIDE;
  canvas.height = SIDE;
  const [x, y] = [(bitmap.width - side) / 2, (bitmap.height - side) / 2];
  canvas.getContext('2d')?.drawImage(bitmap, x, y, side, side, 0, 0, SIDE, SIDE);
  return new Promise((done, fail) =>
    canvas.toBlob(
      (blob) => (blob === null ? fail(new TypeError('invalid image')) : done(blob)),
      'image/webp',
      0.85,
    ),
  );
}
