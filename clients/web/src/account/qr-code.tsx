/** Renders text as a QR code. The code is always dark on a light background, because some phones cannot scan other color schemes. */
import { buildQrPath } from '@parley/sdk/internal';
import { generate } from 'lean-qr/nano';
import { type ReactNode, useMemo } from 'react';

export function QrCode({ text, label }: { text: string; label: string }): ReactNode {
  const { viewBox, path } = useMemo(() => buildQrPath(generate(text)), [text]);
  return (
    <svg
      className="qr-code"
      viewBox={viewBox}
      role="img"
      aria-label={label}
      shapeRendering="crispEdges"
    >
      <path d={path} />
    </svg>
  );
}
