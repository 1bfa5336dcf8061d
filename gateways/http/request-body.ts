/** Reads a request's entire body. */
import { ParleyError } from '../../core/errors.ts';
import { FRAME_BYTES_MAX } from '../api/limits.ts';
import { getHeader, type HttpRequest } from './exchange.ts';
import { HttpError } from './http-error.ts';

/** Rejects with PAYLOAD_TOO_LARGE, MEDIA_TYPE or CANCELED. */
export async function readBytes(request: HttpRequest): Promise<Buffer> {
  const encoding = getHeader(request, 'content-encoding');
  if (!/^(identity)?$/i.test(encoding))
    throw new HttpError(
      'MEDIA_TYPE',
      'compressed bodies are not supported: send the body uncompressed',
      {
        headers: { 'accept-encoding': 'identity' },
      },
    );
  const tooLarge = new ParleyError('PAYLOAD_TOO_LARGE', 'the body is larger than 256 KiB');
  if (Number(request.headers['content-length'] ?? 0) > FRAME_BYTES_MAX) throw tooLarge;
  const chunks: Uint8Array[] = [];
  let size = 0;
  try {
    for await (const chunk of request.body) {
      size += chunk.length;
      if (size > FRAME_BYTES_MAX) throw tooLarge;
      chunks.push(chunk);
    }
  } catch (error) {
    if (error === tooLarge) throw error;
    throw new ParleyError('CANCELED', 'the request body is incomplete', {}, { cause: error });
  }
  return Buffer.concat(chunks);
}
