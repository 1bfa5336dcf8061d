/** Users who sign in and connect with the SDK of the measured checkout. */
import type * as Sdk from '@parley/sdk';
import type * as SdkAuth from '@parley/sdk/auth';
import WebSocket from 'ws';
import { getModuleUrl } from '../harness/checkout.ts';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';
import { PATIENT } from './hosts.ts';
import { PUBLIC_URL } from './proxies.ts';

/** The SDK uses the same timeout. */
const REQUEST_MS = 15_000;
const PASSWORD = 'correct horse battery';
let userCount = 0;

export interface User {
  readonly id: string;
  readonly firstSession: SdkAuth.StoredSession;
  signIn(): Promise<unknown>;
  /** Resolves when the client has caught up. */
  connect(url?: string): Promise<Sdk.Client>;
  /** Starts the app with the user's first access token, which has expired, and the current refresh token. */
  openApp(): Promise<void>;
  /** Returns the response body. A connected client keeps the token current. */
  request(path: string, init?: RequestInit): Promise<string>;
}

export async function signUp(onSignedOut: (message: string) => void): Promise<User> {
  const load = (name: string): Promise<unknown> =>
    import(getModuleUrl(`clients/sdk/dist/clients/sdk/src/${name}.js`));
  const { createClient, webSocketTransport } = (await load('index')) as typeof Sdk;
  const { createAuth, memorySessions } = (await load('auth')) as typeof SdkAuth;
  const sessions = memorySessions();
  const auth = createAuth({ url: PUBLIC_URL, sessions });
  const account = { username: `user${++userCount}`, password: PASSWORD };
  await waitForSuccess(() => auth.signUp(account));
  const loadSession = async () => (await sessions.load()) as SdkAuth.StoredSession;
  const firstSession = await loadSession();
  const connect = async (url = PUBLIC_URL): Promise<Sdk.Client> => {
    // Like a browser, `ws` opens a new connection each time. Node's own WebSocket can reuse one from `fetch`.
    const transport = webSocketTransport(WebSocket);
    // The list of gateways would lead Caddy's clients to HAProxy.
    const transports = [
      url === PUBLIC_URL
        ? transport
        : { name: transport.name, open: transport.open.bind(transport) },
    ];
    const client = createClient({ url, credential: (why) => auth.credential(why), transports });
    client.on('signedOut', () => onSignedOut(`${account.username} was signed out`));
    await client.start();
    await waitFor(
      () => client.connection.get().phase === 'live',
      () => `a connection: ${JSON.stringify(client.connection.get())}`,
      { ...PATIENT, intervalMs: 25 },
    );
    return client;
  };
  return {
    id: firstSession.userId,
    firstSession,
    signIn: () => auth.logIn(account),
    connect,
    openApp: async () => {
      await sessions.save({
        ...firstSession,
        expireTimeMs: 0,
        refreshToken: (await loadSession()).refreshToken,
      });
      await (await connect()).stop();
    },
    request: async (path, init) => {
      const headers = { authorization: `Bearer ${(await loadSession()).accessToken}` };
      const signal = AbortSignal.timeout(REQUEST_MS);
      const response = await fetch(PUBLIC_URL + path, { ...init, headers, signal });
      const text = await response.text();
      if (response.ok) return text;
      throw new Error(`${response.status} ${/"([A-Z_]{5,})"/.exec(text)?.[1] ?? ''}`);
    },
  };
}
