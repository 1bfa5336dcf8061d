import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { createAuth, memorySessions } from './auth.ts';
import { ClientError } from './protocol/errors.ts';

interface RecordedRequest {
  readonly method: string;
  readonly path: string;
  readonly body: Record<string, unknown>;
}

/** A fake token server. Each refresh token works only once. */
class TokenServer {
  readonly requests: RecordedRequest[] = [];
  isUp = true;
  rejection: string | undefined;
  retryAfterMs: number | undefined;
  /** Access tokens that the server rejects. */
  readonly expired = new Set<string>();
  /** Access tokens that were used to end a session. */
  readonly ended: string[] = [];
  #count = 0;

  readonly fetch = (async (url: string, init: RequestInit) => {
    if (!this.isUp) throw new TypeError('fetch failed');
    const text = typeof init.body === 'string' ? init.body : '{}';
    const body = JSON.parse(text) as Record<string, unknown>;
    this.requests.push({ method: init.method ?? 'GET', path: new URL(url).pathname, body });
    await Promise.resolve();
    const token = new Headers(init.headers).get('authorization')?.slice('Bearer '.length) ?? '';
    const reason = this.expired.has(token) ? 'TOKEN_EXPIRED' : this.rejection;
    if (reason !== undefined)
      return Response.json(
        { code: 'unauthenticated', reason, message: 'no', retryAfterMs: this.retryAfterMs },
        { status: 401 },
      );
    if (init.method === 'DELETE') {
      this.ended.push(token);
      return new Response(null, { status: 204 });
    }
    this.#count += 1;
    return new Response(
      JSON.stringify({
        tokens: {
          accessToken: `access ${this.#count}`,
          refreshToken: `refresh ${this.#count}`,
          expiresInMs: 600_000,
          userId: 'usr_a',
          deviceId: 'dev_a',
          sessionId: 'ses_a',
        },
        user: { userId: 'usr_a', username: 'ana' },
      }),
      { status: 200 },
    );
  }) as unknown as typeof fetch;
}

function setUpAuth(): {
  server: TokenServer;
  auth: ReturnType<typeof createAuth>;
  clock: { nowMs: number };
} {
  const server = new TokenServer();
  const clock = { nowMs: 1_000_000 };
  const auth = createAuth({
    url: 'http://host/',
    fetch: server.fetch,
    nowMs: () => clock.nowMs,
    device: { name: 'Laptop', platform: 'web' },
  });
  return { server, auth, clock };
}

describe('auth', () => {
  it('does not present the old refresh token while a password change is in flight', async () => {
    const { server, auth } = setUpAuth();
    await auth.signUp({ username: 'ana', password: 'correct horse' });
    const change = auth.changePassword({ oldPassword: 'correct horse', newPassword: 'a new one' });
    while (server.requests.length < 2) await Promise.resolve();
    const [{ token }] = await Promise.all([auth.credential('expiring'), change]);
    assert.deepEqual([token, server.requests.length], ['access 2', 2]);
  });

  it('retries a password change whose response was lost, and keeps the new tokens', async () => {
    const server = new TokenServer();
    const auth = createAuth({
      url: 'http://parley.test',
      fetch: async (...args) => {
        const response = await server.fetch(...args);
        if (server.requests.length === 2) throw new TypeError('fetch failed');
        return response;
      },
    });
    await auth.signUp({ username: 'ana', password: 'correct horse' });
    await auth.changePassword({ oldPassword: 'correct horse', newPassword: 'a new one' });
    assert.equal((await auth.credential('start')).token, 'access 3');
  });

  it('signs up and returns the received token while it is fresh', async () => {
    const { server, auth } = setUpAuth();
    const user = await auth.signUp({ username: 'ana', password: 'a long password' });
    assert.equal(user.username, 'ana');
    assert.deepEqual(server.requests[0]?.body, {
      username: 'ana',
      password: 'a long password',
      device: { name: 'Laptop', platform: 'web' },
    });
    const credential = await auth.credential('start');
    assert.equal(credential.token, 'access 1');
    assert.equal(credential.expiresInMs, 600_000);
    assert.equal(server.requests.length, 1);
  });

  it('refreshes once for all callers when the token is about to expire, was rejected or triggered a warning (S17)', async () => {
    const { server, auth, clock } = setUpAuth();
    await auth.logIn({ username: 'ana', password: 'x' });
    clock.nowMs += 595_000;
    const both = await Promise.all([auth.credential('start'), auth.credential('expiring')]);
    assert.deepEqual(
      both.map((each) => each.token),
      ['access 2', 'access 2'],
    );
    assert.equal(server.requests.length, 2);
    assert.deepEqual(server.requests[1]?.body, { refreshToken: 'refresh 1' });
    assert.equal((await auth.credential('refused')).token, 'access 3');
    assert.deepEqual(server.requests[2]?.body, { refreshToken: 'refresh 2' });
  });

  it('returns the last token and the retry delay if the refresh is rate-limited', async () => {
    const { server, auth } = setUpAuth();
    await auth.logIn({ username: 'ana', password: 'x' });
    server.rejection = 'RATE_LIMITED';
    server.retryAfterMs = 40_000;
    const { token, retryAfterMs } = await auth.credential('expiring');
    assert.deepEqual([token, retryAfterMs], ['access 1', 40_000]);
  });

  it('uses a token that another tab has refreshed instead of refreshing again', async () => {
    const server = new TokenServer();
    const sessions = memorySessions();
    const first = createAuth({ url: 'http://host', fetch: server.fetch, sessions });
    await first.logIn({ username: 'ana', password: 'x' });
    let turn = Promise.resolve<unknown>(undefined);
    const exclusive = <T>(fn: () => Promise<T>): Promise<T> => {
      const mine = turn.then(fn);
      turn = mine.catch(() => undefined);
      return mine;
    };
    const tabs = [1, 2].map(() =>
      createAuth({ url: 'http://host', fetch: server.fetch, sessions, exclusive }),
    );
    const tokens = await Promise.all(tabs.map((tab) => tab.credential('refused')));
    assert.deepEqual(
      tokens.map((each) => each.token),
      ['access 2', 'access 2'],
    );
    assert.equal(server.requests.length, 2);
  });

  it('reports BACKEND_UNAVAILABLE for an unreachable server and keeps the session', async () => {
    const { server, auth } = setUpAuth();
    await auth.logIn({ username: 'ana', password: 'x' });
    server.isUp = false;
    await assert.rejects(
      auth.credential('refused'),
      (e) => e instanceof ClientError && e.reason === 'BACKEND_UNAVAILABLE',
    );
    server.isUp = true;
    assert.equal((await auth.credential('refused')).token, 'access 2');
  });

  it('tells a cross-origin page that the server may not allow its origin', async () => {
    const { server, auth } = setUpAuth();
    server.isUp = false;
    const getLoginError = async (): Promise<string> =>
      auth.logIn({ username: 'ana', password: 'x' }).then(
        () => '',
        (error: unknown) => String(error),
      );
    assert.match(await getLoginError(), /cannot be reached at http:\/\/host\/$/);
    const here = globalThis as { location?: { origin: string } };
    try {
      here.location = { origin: 'http://localhost:5173' };
      assert.match(await getLoginError(), /PARLEY_ALLOWED_ORIGINS=http:\/\/localhost:5173$/);
      here.location = { origin: 'http://host' };
      assert.match(await getLoginError(), /cannot be reached at http:\/\/host\/$/);
    } finally {
      delete here.location;
    }
  });

  it('reports a URL without a scheme as the cause', async () => {
    const fails = (async () => Promise.reject(new TypeError('fetch failed'))) as typeof fetch;
    const auth = createAuth({ url: '127.0.0.1:8080', fetch: fails });
    await assert.rejects(auth.logIn({ username: 'ana', password: 'x' }), /must start with http:/);
  });

  it('treats a store that returns null as having no session', async () => {
    const load = async (): Promise<undefined> => Promise.resolve(JSON.parse('null') as undefined);
    const sessions = { load, save: async (): Promise<void> => Promise.resolve() };
    const auth = createAuth({ url: 'http://host', sessions });
    await assert.rejects(auth.credential('start'), /not signed in/);
  });

  it('reports BACKEND_UNAVAILABLE if the server stops in the middle of a response', async () => {
    const { server } = setUpAuth();
    const broken = new ReadableStream({ start: (stream) => stream.error(new TypeError('cut')) });
    const auth = createAuth({
      url: 'http://host',
      fetch: (async (url: string, init: RequestInit) => {
        await server.fetch(url, init);
        return new Response(broken, { status: 200 });
      }) as unknown as typeof fetch,
    });
    await assert.rejects(
      auth.logIn({ username: 'ana', password: 'x' }),
      (e) => e instanceof ClientError && e.reason === 'BACKEND_UNAVAILABLE',
    );
  });

  it('reports why a refresh was rejected, and TOKEN_INVALID if no user is signed in', async () => {
    const { server, auth } = setUpAuth();
    await assert.rejects(
      auth.credential('start'),
      (e) => e instanceof ClientError && e.reason === 'TOKEN_INVALID',
    );
    await auth.logIn({ username: 'ana', password: 'x' });
    server.rejection = 'REFRESH_REUSED';
    await assert.rejects(
      auth.credential('refused'),
      (e) => e instanceof ClientError && e.reason === 'REFRESH_REUSED',
    );
  });

  it('signs out locally even if the server is unreachable, and signs in again as the same device', async () => {
    const { server, auth } = setUpAuth();
    await auth.logIn({ username: 'ana', password: 'x' });
    server.isUp = false;
    await auth.signOut();
    assert.equal(await auth.current(), undefined);
    server.isUp = true;
    await auth.logIn({ username: 'ana', password: 'x' });
    const device = server.requests.at(-1)?.body['device'];
    assert.deepEqual(device, { name: 'Laptop', platform: 'web', deviceId: 'dev_a' });
  });

  it('revokes the server session on sign-out after sleep, even though the access token has expired', async () => {
    const { server, auth } = setUpAuth();
    await auth.logIn({ username: 'ana', password: 'x' });
    server.expired.add('access 1');
    await auth.signOut();
    assert.deepEqual(server.ended, ['access 2']);
    assert.equal(await auth.current(), undefined);
  });

  it('keeps a user signed out who signs out during a token refresh', async () => {
    const { server, auth } = setUpAuth();
    await auth.logIn({ username: 'ana', password: 'x' });
    server.expired.add('access 1');
    const refreshed = auth.credential('refused');
    await Promise.all([auth.signOut(), assert.rejects(refreshed, { reason: 'TOKEN_INVALID' })]);
    assert.equal(await auth.current(), undefined);
  });

  it('admits a guest through a link, and keeps the same guest if the response was lost', async () => {
    const { server, auth } = setUpAuth();
    const entry = { invitation: 'http://x/join/abc', displayName: 'Dora' };
    server.rejection = 'BACKEND_UNAVAILABLE';
    await assert.rejects(auth.joinAsGuest(entry), { reason: 'BACKEND_UNAVAILABLE' });
    server.rejection = undefined;
    await auth.joinAsGuest(entry);
    const [first, second] = server.requests.filter(({ path }) => path === '/v1/auth/guest');
    assert.equal(second?.body['inviteCode'], 'abc');
    assert.match(String(second.body['requestId']), /^[0-9a-f-]{36}$/);
    assert.equal(first?.body['requestId'], second.body['requestId']);
    assert.equal((await auth.credential('start')).userId, 'usr_a');
  });
});
