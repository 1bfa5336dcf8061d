/** Reads a request's entire body. */
import { ParleyError } from '../../core/errors.ts';
import { FRAME_BYTES_MAX } from '../../api/validation/limits.ts';
import { getHeader, type HttpRequest } from './exchange.ts';
import { HttpError } from './http-error.ts';
import { reserveBody } from './body-memory.ts';

/** Rejects with PAYLOAD_TOO_LARGE, MEDIA_TYPE, OVERLOADED or CANCELED. */
export async function readBytes(
  request: HttpRequest,
  bytesMax: number = FRAME_BYTES_MAX,
): Promise<Buffer> {
  const encoding = getHeader(request, 'content-encoding');
  if (!/^(identity)?$/i.test(encoding))
    throw new HttpError(
      'MEDIA_TYPE',
      'compressed bodies are not supported: send the body uncompressed',
      {
        headers: { 'accept-encoding': 'identity' },
      },
    );
  const tooLarge = tooLargeError(bytesMax);
  if (Number(request.headers['content-length'] ?? 0) > bytesMax) throw tooLarge;
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of request.body) {
    size += chunk.length;
    const rejection = size > bytesMax ? tooLarge : reserveBody(request, size);
    if (rejection !== undefined) throw rejection;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

export function tooLargeError(bytesMax: number): ParleyError {
  return new ParleyError('PAYLOAD_TOO_LARGE', `the body is larger than ${bytesMax / 1024} KiB`);
}
