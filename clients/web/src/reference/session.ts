/** The page's signed-in session. The tokens are only kept in memory and are lost when the page is closed. */

interface Tokens {
  readonly accessToken: string;
  readonly refreshToken: string;
  readonly expiresInMs: number;
}

interface SignInResponse {
  readonly tokens: Tokens;
  readonly user?: { readonly username: string };
}

/** Tokens are refreshed this long before they expire. */
const EARLY_MS = 30_000;

export class PageSession {
  #tokens: Tokens | undefined;
  #refreshAtMs = 0;
  username = '';

  get isOpen(): boolean {
    return this.#tokens !== undefined;
  }

  /** Rejects with the server's error. */
  async open(username: string, password: string): Promise<void> {
    const device = { name: 'API page' };
    const { tokens, user } = await post('login', { username, password, device });
    this.#storeTokens(tokens);
    this.username = user?.username ?? username;
  }

  /** Returns a currently valid token, or undefined if no one is signed in or the session has ended. */
  async getToken(): Promise<string | undefined> {
    const tokens = this.#tokens;
    if (tokens === undefined || performance.now() < this.#refreshAtMs) return tokens?.accessToken;
    try {
      this.#storeTokens((await post('refresh', { refreshToken: tokens.refreshToken })).tokens);
    } catch {
      this.#tokens = undefined;
    }
    return this.#tokens?.accessToken;
  }

  async close(): Promise<void> {
    const token = await this.getToken();
    this.#tokens = undefined;
    if (token === undefined) return;
    const headers = { authorization: `Bearer ${token}` };
    await fetch('/v1/auth/sessions/current', { method: 'DELETE', headers });
  }

  #storeTokens(tokens: Tokens): void {
    this.#tokens = tokens;
    this.#refreshAtMs = performance.now() + tokens.expiresInMs - EARLY_MS;
  }
}

async function post(what: string, body: object): Promise<SignInResponse> {
  const answer = await fetch(`/v1/auth/${what}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
  const payload = (await answer.json()) as SignInResponse & { readonly message?: string };
  if (!answer.ok) throw new Error(payload.message ?? `HTTP ${answer.status}`);
  return payload;
}
