/** Renders text as a QR code. The code is always dark on a light background, because some phones cannot scan other color schemes. */
import { generate } from 'lean-qr/nano';
import { type ReactNode, useMemo } from 'react';

/** The light margin (quiet zone) that phones need to detect the code. */
const EDGE = 3;

export function QrCode({ text, label }: { text: string; label: string }): ReactNode {
  const { size, path } = useMemo(() => buildPath(text), [text]);
  const edges = `${-EDGE} ${-EDGE} ${size + 2 * EDGE} ${size + 2 * EDGE}`;
  return (
    <svg
      className="qr-code"
      viewBox={edges}
      role="img"
      aria-label={label}
      shapeRendering="crispEdges"
    >
      <path d={path} />
    </svg>
  );
}

function buildPath(text: string): { readonly size: number; readonly path: string } {
  const code = generate(text);
  const { size } = code;
  const squares = Array.from({ length: size * size }, (_, i) => {
    const [x, y] = [i % size, Math.floor(i / size)];
    return code.get(x, y) ? `M${x} ${y}h1v1h-1z` : '';
  });
  return { size, path: squares.join('') };
}
