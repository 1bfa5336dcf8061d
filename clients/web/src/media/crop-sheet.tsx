/** Lets the user choose the square part of a photo to use as an avatar. */
import { type ReactNode, useEffect, useRef, useState } from 'react';
import { FooterButton, Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { strings } from '../i18n/strings.ts';

interface CropSheetProps {
  readonly photo: ImageBitmap;
  /** Receives null if the browser could not encode the photo. */
  readonly onSave: (cropped: Blob | null) => void;
  readonly close: () => void;
}

const SIDE = 384;
const ARROWS: Readonly<Record<string, readonly [number, number]>> = {
  ArrowLeft: [-20, 0],
  ArrowRight: [20, 0],
  ArrowUp: [0, -20],
  ArrowDown: [0, 20],
};

export function CropSheet({ photo, onSave, close }: CropSheetProps): ReactNode {
  const canvas = useRef<HTMLCanvasElement>(null);
  const pointer = useRef({ x: 0, y: 0 });
  const [zoom, setZoom] = useState(1);
  const [center, setCenter] = useState({ x: photo.width / 2, y: photo.height / 2 });
  const side = Math.min(photo.width, photo.height) / zoom;
  const clamp = (at: number, size: number): number =>
    Math.max(side / 2, Math.min(size - side / 2, at));
  const [x, y] = [clamp(center.x, photo.width), clamp(center.y, photo.height)];
  const move = (dx: number, dy: number): void => {
    const scale = side / (canvas.current?.clientWidth ?? SIDE);
    setCenter({ x: x - dx * scale, y: y - dy * scale });
  };
  useEffect(() => drawCrop(canvas.current, photo, { x, y, side }), [photo, x, y, side]);
  const save = (): void => canvas.current?.toBlob(onSave, 'image/webp', 0.85);
  const foot = (
    <FooterButton missing={undefined} onClick={save}>
      {strings.save}
    </FooterButton>
  );
  return (
    <Sheet title={strings.crop.title} close={close} foot={foot}>
      <div className="sheet-body crop">
        <canvas
          ref={canvas}
          width={SIDE}
          height={SIDE}
          tabIndex={0}
          role="img"
          aria-label={strings.crop.hint}
          data-focus
          onKeyDown={(e) => move(...(ARROWS[e.key] ?? [0, 0]))}
          onPointerDown={(e) => {
            e.currentTarget.setPointerCapture(e.pointerId);
            if (e.isPrimary) pointer.current = { x: e.clientX, y: e.clientY };
          }}
          onPointerMove={(e) => {
            if (!e.isPrimary || !e.currentTarget.hasPointerCapture(e.pointerId)) return;
            move(e.clientX - pointer.current.x, e.clientY - pointer.current.y);
            pointer.current = { x: e.clientX, y: e.clientY };
          }}
        />
        <label>
          {strings.crop.zoom}
          <input
            type="range"
            min={1}
            max={4}
            step={0.05}
            value={zoom}
            onChange={(e) => setZoom(e.target.valueAsNumber)}
          />
        </label>
        <p className="note">{strings.crop.hint}</p>
      </div>
    </Sheet>
  );
}

function drawCrop(
  canvas: HTMLCanvasElement | null,
  photo: ImageBitmap,
  { x, y, side }: { x: number; y: number; side: number },
): void {
  const context = canvas?.getContext('2d');
  if (!context) return;
  context.imageSmoothingQuality = 'high';
  context.clearRect(0, 0, SIDE, SIDE);
  context.drawImage(photo, x - side / 2, y - side / 2, side, side, 0, 0, SIDE, SIDE);
}
