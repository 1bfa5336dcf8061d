/**
 * One real server shared by all conformance test files. The first file that needs it starts it, and the last one stops
 * it. Limits that are tested elsewhere are set very high, so that even a fast machine is never throttled.
 */
import { after, before } from 'mocha';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const GENEROUS = {
  PARLEY_FRAME_RATE: '1000000',
  PARLEY_FRAME_BURST: '1000000',
  PARLEY_REQUEST_RATE: '10000000',
} as const;

const shared = { users: 0, server: undefined as Promise<ServerUnderTest> | undefined };

/** Call this inside `describe`. The address is available once the `before` hook has run. */
export function useSharedServer(): () => ServerUnderTest {
  let server: ServerUnderTest | undefined;
  shared.users++;
  before(async () => {
    shared.server ??= startServer(GENEROUS);
    server = await shared.server;
  });
  after(async () => {
    if (--shared.users === 0) await (await shared.server)?.remove();
  });
  return () => {
    if (server === undefined) throw new TypeError('the server is there only while tests run');
    return server;
  };
}

/** Starts a dedicated server with its own settings for one `describe`. */
export function useDedicatedServer(env: Readonly<Record<string, string>>): () => ServerUnderTest {
  let server: ServerUnderTest | undefined;
  before(async () => {
    server = await startServer({ ...GENEROUS, ...env });
  });
  after(async () => {
    await server?.remove();
  });
  return () => {
    if (server === undefined) throw new TypeError('the server is there only while tests run');
    return server;
  };
}

async function startServer(env: Readonly<Record<string, string>>): Promise<ServerUnderTest> {
  const server = new ServerUnderTest({ env });
  await server.start();
  return server;
}
