/** Expo's `fetch` buffers a response as fast as it arrives, so a file is requested one range at a time. */
import type { FetchFile } from '../media/download.ts';

const RANGE_BYTES: number = 8 * 2 ** 20;

/** The response has only `ok`, `status` and `body`. Its body requests the next range when the reader reaches it. */
export const fetchInRanges: FetchFile = async (url, init) => {
  let offset = Number(/\d+/.exec(init?.headers['range'] ?? '')?.[0] ?? 0);
  let end = offset;
  const requestRange = (): Promise<Response> => {
    end = offset + RANGE_BYTES;
    // A copy in the system's HTTP cache would outlive the file's message.
    const headers = { range: `bytes=${offset}-${end - 1}`, 'cache-control': 'no-store' };
    return fetch(url, { ...init, headers });
  };
  const first = await requestRange();
  if (first.status !== 206 || first.body === null) return first;
  const size = Number(/\/(\d+)$/.exec(first.headers.get('content-range') ?? '')?.[1] ?? Infinity);
  let reader = first.body.getReader();
  const body = new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        for (;;) {
          const { done, value } = await reader.read();
          if (!done) {
            offset += value.length;
            return controller.enqueue(value);
          }
          if (offset < end || offset >= size) return controller.close();
          const next = await requestRange();
          // The caller resumes with a request of its own, and handles that request's status.
          if (next.status !== 206 || next.body === null)
            throw new Error(`the next range failed with HTTP ${next.status}`);
          reader = next.body.getReader();
        }
      },
      cancel: (reason) => reader.cancel(reason),
    },
    { highWaterMark: 0 },
  );
  return { ok: true, status: 206, body } as Response;
};
