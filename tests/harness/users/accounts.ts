/** Creates the accounts, devices and groups that a scenario needs, through the public API. */
import http from 'node:http';
import https from 'node:https';

const CONNECTIONS = { keepAlive: true, maxSockets: 16 };
const agent = new http.Agent(CONNECTIONS);
const tlsAgent = new https.Agent(CONNECTIONS);
const AT_ONCE = 16;
/** Requests are limited to 256 KiB. */
export const PASSWORD = 'correct horse battery';
const ADDED_AT_ONCE = 5000;

export interface Account {
  readonly userId: string;
  readonly deviceId: string;
  readonly accessToken: string;
  readonly refreshToken: string;
}

export interface ApiResponse {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
}

interface Page {
  readonly head?: number;
  readonly messages?: readonly {
    readonly sequence: number;
    readonly content?: { readonly message?: { readonly text?: { readonly body: string } } };
  }[];
}

export function call(
  base: string,
  method: string,
  path: string,
  options: {
    readonly body?: unknown;
    readonly token?: string;
    readonly isNewConnection?: boolean;
  } = {},
): Promise<ApiResponse> {
  const data = options.body === undefined ? undefined : Buffer.from(JSON.stringify(options.body));
  const headers: Record<string, string> = {};
  if (data !== undefined) headers['content-type'] = 'application/json';
  if (options.token !== undefined) headers['authorization'] = `Bearer ${options.token}`;
  return new Promise((done, fail) => {
    const url = new URL(path, base);
    const [protocol, pool] = url.protocol === 'https:' ? [https, tlsAgent] : [http, agent];
    const line = options.isNewConnection === true ? false : pool;
    const request = protocol.request(url, { method, agent: line, headers }, (response) => {
      const parts: Buffer[] = [];
      response.on('data', (part: Buffer) => parts.push(part));
      response.on('end', () =>
        done({
          status: response.statusCode ?? 0,
          body: parseBody(Buffer.concat(parts).toString()),
        }),
      );
    });
    request.on('error', fail);
    request.end(data);
  });
}

function parseBody(text: string): Readonly<Record<string, unknown>> {
  const value: unknown = text === '' ? {} : JSON.parse(text);
  return typeof value === 'object' && value !== null ? { ...value } : {};
}

/** Creates `count` users with one device each. Signs in instead if a username already exists. */
export function createUsers(base: string, prefix: string, count: number): Promise<Account[]> {
  return mapParallel(count, (i) => signUp(base, `${prefix}${i}`, ''));
}

/** Creates additional devices for one user. */
export function createDevices(base: string, name: string, count: number): Promise<Account[]> {
  return mapParallel(count, (i) => signUp(base, name, `device ${i}`));
}

async function signUp(base: string, username: string, deviceName: string): Promise<Account> {
  const body = {
    username,
    password: PASSWORD,
    device: { name: deviceName, platform: 'bench' },
  };
  return toAccount(`sign-up of ${username}`, await call(base, 'POST', '/v1/auth/signup', { body }));
}

/** Returns a function that fetches a new access token for a device, using the refresh token from the previous call. */
export function createTokenRefresher(base: string, account: Account): () => Promise<string> {
  let { refreshToken } = account;
  return async () => {
    const answer = await call(base, 'POST', '/v1/auth/refresh', { body: { refreshToken } });
    const renewed = toAccount(`token refresh for ${account.userId}`, answer);
    refreshToken = renewed.refreshToken;
    return renewed.accessToken;
  };
}

function toAccount(what: string, { status, body }: ApiResponse): Account {
  const tokens = body['tokens'];
  if (
    typeof tokens === 'object' &&
    tokens !== null &&
    'userId' in tokens &&
    'deviceId' in tokens &&
    'accessToken' in tokens &&
    'refreshToken' in tokens
  )
    return {
      userId: String(tokens.userId),
      deviceId: String(tokens.deviceId),
      accessToken: String(tokens.accessToken),
      refreshToken: String(tokens.refreshToken),
    };
  throw new TypeError(`${what} failed: ${status} ${JSON.stringify(body)}`);
}

/** Creates a group of all `members`, owned by the first, and returns its conversation ID. */
export async function createGroup(base: string, members: readonly Account[]): Promise<string> {
  const [owner, ...others] = members;
  const token = owner?.accessToken ?? '';
  const post = async (path: string, body: object): Promise<ApiResponse['body']> => {
    const answer = await call(base, 'POST', path, { body, token });
    if (answer.status < 300) return answer.body;
    throw new TypeError(`cannot create a group: ${answer.status} ${JSON.stringify(answer.body)}`);
  };
  const ids = others.map(({ userId }) => userId);
  const first = ids.slice(0, ADDED_AT_ONCE);
  const group = { requestId: crypto.randomUUID(), name: 'bench', members: first };
  const conversationId = String((await post('/v1/conversations', group))['conversationId']);
  for (let at = first.length; at < ids.length; at += ADDED_AT_ONCE)
    await post(`/v1/conversations/${conversationId}/members`, {
      userIds: ids.slice(at, at + ADDED_AT_ONCE),
    });
  return conversationId;
}

/** Returns the text of every message in a conversation, oldest first. */
export async function fetchTexts(base: string, reader: Account, of: string): Promise<string[]> {
  const texts: string[] = [];
  for (let after = 0; ;) {
    const path = `/v1/conversations/${of}/messages?limit=200&after=${after}`;
    const { status, body } = await call(base, 'GET', path, { token: reader.accessToken });
    if (status !== 200)
      throw new TypeError(`cannot read history: ${status} ${JSON.stringify(body)}`);
    const { messages = [], head } = body as Page;
    for (const { content } of messages) texts.push(content?.message?.text?.body ?? '');
    after = Number(messages.at(-1)?.sequence ?? Infinity);
    if (after >= Number(head ?? 0)) return texts;
  }
}

export async function mapParallel<T>(
  count: number,
  make: (i: number) => Promise<T>,
  atOnce: number = AT_ONCE,
): Promise<T[]> {
  const made: T[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let i = next++; i < count; i = next++) made[i] = await make(i);
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, count) }, worker));
  return made;
}
