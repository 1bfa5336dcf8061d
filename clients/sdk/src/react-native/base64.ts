/** Converts between blobs and base64, in which the native image modules take and return bytes. */

/** Stays below the engine's limit on function arguments. */
const CHUNK_BYTES = 8192;

export async function encodeBlob(blob: Blob): Promise<string> {
  const bytes = new Uint8Array(await blob.arrayBuffer());
  const chunks: string[] = [];
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES)
    chunks.push(String.fromCharCode(...bytes.subarray(at, at + CHUNK_BYTES)));
  return btoa(chunks.join(''));
}

export async function toDataUri(blob: Blob): Promise<string> {
  return `data:${blob.type};base64,${await encodeBlob(blob)}`;
}

export function decodeBlob({ base64, type }: { base64: string; type: string }): Blob {
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return new Blob([bytes], { type });
}
