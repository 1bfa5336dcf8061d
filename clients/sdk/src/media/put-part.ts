/** Uploads one part, or one piece of a part, to its upload URL. */
import { platformFetch } from '../../../../core/portable/platform-fetch.ts';
import { ClientError } from '../protocol/errors.ts';

export interface PartLink {
  readonly url: string;
  readonly headers?: readonly { readonly name: string; readonly value?: string }[];
}

export interface PutOptions {
  readonly signal: AbortSignal;
  /** Called with the number of bytes that have been sent. Each call postpones the request's timeout. */
  readonly progress: (sent: number) => void;
}

export type PutPart = (
  link: PartLink,
  bytes: Uint8Array<ArrayBuffer>,
  options: PutOptions,
) => Promise<void>;

/** In browsers, only XMLHttpRequest reports upload progress. */
export const putPart: PutPart = (link, bytes, options) =>
  typeof XMLHttpRequest === 'undefined'
    ? putWithFetch(link, bytes, options)
    : putWithXhr(link, bytes, options);

async function putWithFetch(
  link: PartLink,
  body: Uint8Array<ArrayBuffer>,
  { signal }: PutOptions,
): Promise<void> {
  const headers = toHeaders(link);
  const answer = await platformFetch(link.url, { method: 'PUT', headers, body, signal }).catch(
    (cause: unknown) => {
      throw interruptedError(cause);
    },
  );
  await answer.arrayBuffer().catch(() => undefined);
  if (!answer.ok) throw statusError(answer.status);
}

function putWithXhr(
  link: PartLink,
  bytes: Uint8Array<ArrayBuffer>,
  { signal, progress }: PutOptions,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    const abort = (): void => request.abort();
    const end = (error?: ClientError): void => {
      signal.removeEventListener('abort', abort);
      if (error === undefined) resolve();
      else reject(error);
    };
    request.open('PUT', link.url);
    for (const [name, value] of Object.entries(toHeaders(link)))
      request.setRequestHeader(name, value);
    request.upload.onprogress = ({ loaded }) => progress(loaded);
    request.onload = () =>
      end(request.status >= 200 && request.status < 300 ? undefined : statusError(request.status));
    request.onerror = () => end(interruptedError());
    request.onabort = () => end(new ClientError('CANCELED', 'the upload was canceled'));
    signal.addEventListener('abort', abort, { once: true });
    request.send(bytes);
  });
}

function toHeaders({ headers = [] }: PartLink): Record<string, string> {
  return Object.fromEntries(headers.map(({ name, value = '' }) => [name, value]));
}

function interruptedError(cause?: unknown): ClientError {
  return new ClientError('BACKEND_UNAVAILABLE', 'the upload was interrupted', { cause });
}

/** Regardless of the cause, retrying the same bytes with a new URL may succeed. */
function statusError(status: number): ClientError {
  return new ClientError('BACKEND_UNAVAILABLE', `a part upload failed with HTTP ${status}`, {
    metadata: { status: String(status) },
  });
}
