/** The light margin (quiet zone) that phones need to detect a QR code. */
const EDGE = 3;

/** Turns a `lean-qr` bitmap into the attributes of an SVG image. */
export function buildQrPath(code: { readonly size: number; get(x: number, y: number): boolean }): {
  readonly viewBox: string;
  readonly path: string;
} {
  const { size } = code;
  const squares = Array.from({ length: size * size }, (_, i) => {
    const [x, y] = [i % size, Math.floor(i / size)];
    return code.get(x, y) ? `M${x} ${y}h1v1h-1z` : '';
  });
  const side = size + 2 * EDGE;
  return { viewBox: `${-EDGE} ${-EDGE} ${side} ${side}`, path: squares.join('') };
}
