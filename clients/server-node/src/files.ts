/** Downloads the decrypted contents of a file. The URL carries its own authorization, and can point to a bucket. */
import { platformFetch } from '../../../core/portable/platform-fetch.ts';
import { ParleyError } from './errors.ts';
import { type CallOptions, type ParleyOptions, TIMEOUT_MS } from './retries.ts';
import { parseEndpoint } from './transport.ts';

export async function downloadPlaintext(
  client: ParleyOptions,
  { plaintextUrl }: { readonly plaintextUrl: string },
  { timeoutMs = client.timeoutMs ?? TIMEOUT_MS, signal }: CallOptions = {},
): Promise<Uint8Array> {
  if (plaintextUrl === '')
    throw new ParleyError(
      'FILE_UNREADABLE',
      'the file is not ready, is end-to-end encrypted or has the wrong key',
    );
  const base = plaintextUrl.startsWith('/') ? parseEndpoint(client.url, client.token).url : '';
  const deadline = AbortSignal.timeout(Math.ceil(timeoutMs));
  try {
    const response = await platformFetch(base + plaintextUrl, {
      signal: signal === undefined ? deadline : AbortSignal.any([signal, deadline]),
      cache: 'no-store',
    });
    const bytes = new Uint8Array(await response.arrayBuffer());
    if (!response.ok) throw new Error(`HTTP ${response.status}`);
    return bytes;
  } catch (cause) {
    signal?.throwIfAborted();
    if (deadline.aborted)
      throw new ParleyError('DEADLINE', 'the download did not finish in time; raise timeoutMs');
    throw new ParleyError('UNREACHABLE', `the download failed (${String(cause)}); try again`, {
      cause,
      retryable: true,
    });
  }
}
