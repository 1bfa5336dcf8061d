/** Forces a response to arrive after later pushes. */
import assert from 'node:assert/strict';
import type { ServerFrame } from '../src/protocol/contract.ts';
import type { FakeServer } from './fake-server.ts';

/** Holds the response to the next call of `method`, or `response` in its place. The returned function delivers it. */
export function holdResponse(
  server: FakeServer,
  method: string,
  response?: ServerFrame,
): () => void {
  const { onFrame } = server;
  let deliver: (() => void) | undefined;
  server.onFrame = (frame, connection) => {
    const request = connection.heard.at(-1);
    if (request?.call?.method !== method || request.id !== frame.id)
      return onFrame(frame, connection);
    server.onFrame = onFrame;
    deliver = () => connection.pushRaw(response ? { id: frame.id ?? 0, ...response } : frame);
    return [];
  };
  return () => {
    assert.ok(deliver, `the client did not call ${method}`);
    deliver();
  };
}
