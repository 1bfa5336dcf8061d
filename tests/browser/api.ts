/** REST calls that tests make directly rather than through a browser. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { type Client, type Credential, createClient } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { nodeWebSocket } from '@parley/sdk/node';
import { waitFor } from '../../core/testing/wait-for.ts';
import { PASSWORD, uniqueUsername } from './user-actions.ts';

export interface Caller {
  readonly url: string;
  readonly token: string;
  readonly userId: string;
}

interface AuthResponse {
  readonly tokens: {
    readonly accessToken: string;
    readonly deviceId: string;
    readonly userId: string;
  };
}

export async function logIn(url: string, username: string): Promise<Caller & { deviceId: string }> {
  const answer = (await call(`POST ${url}/v1/auth/login`, {
    username,
    password: PASSWORD,
    device: { name: 'a script' },
  })) as AuthResponse;
  const { accessToken: token, userId, deviceId } = answer.tokens;
  return { url, token, userId, deviceId };
}

export interface SignedUpClient {
  readonly client: Client;
  readonly userId: string;
  readonly username: string;
}

/** Creates an account with a running SDK client, which costs much less than a browser. The caller stops the client. */
export async function signUpClient(
  url: string,
  stem: string,
  displayName: string,
): Promise<SignedUpClient> {
  const username = uniqueUsername(stem);
  const auth = createAuth({ url });
  const { userId } = await auth.signUp({ username, password: PASSWORD, displayName });
  const client = createClient({
    url,
    credential: (why) => auth.credential(why),
    transports: [await nodeWebSocket()],
  });
  await client.start();
  await waitFor(() => client.connection.get().phase === 'live', 'the connection');
  return { client, userId, username };
}

/** `to` is a conversation ID or `direct:usr_…`. `message` has the same format that a client would send. */
export async function sendMessage(caller: Caller, to: string, message: unknown): Promise<void> {
  const path = `${caller.url}/v1/conversations/${encodeURIComponent(to)}/messages`;
  await call(`POST ${path}`, { body: { message } }, caller.token);
}

/** Sends many text messages in order. The SDK keeps several in flight and retries any that were not accepted. */
export async function sendTexts(
  { url, token, userId }: Caller,
  to: string,
  texts: readonly string[],
): Promise<void> {
  const credential = async (): Promise<Credential> => ({ token, userId });
  const client = createClient({ url, credential, transports: [await nodeWebSocket()] });
  await client.start();
  const [, peer] = to.split('direct:');
  const chat = peer === undefined ? client.conversation(to) : client.direct(peer);
  await Promise.all(texts.map((body) => chat.send({ text: { body } }).accepted));
  await client.stop();
}

export async function deleteMessage(caller: Caller, id: string, sequence: number): Promise<void> {
  const path = `${caller.url}/v1/conversations/${encodeURIComponent(id)}/messages/${sequence}`;
  await call(`DELETE ${path}`, {}, caller.token);
}

export async function markUnread(caller: Caller, id: string): Promise<void> {
  const path = `${caller.url}/v1/conversations/${encodeURIComponent(id)}/me`;
  await call(`PATCH ${path}`, { markedUnread: true }, caller.token);
}

/** `to` is the HTTP method and URL, as in `POST http://…`. */
export async function call(to: string, body: unknown, token?: string): Promise<unknown> {
  const [method = '', url = ''] = to.split(' ');
  const response = await fetch(url, {
    method,
    headers: {
      'content-type': 'application/json',
      'idempotency-key': randomUUID(),
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  assert.ok(response.ok, `${to}: ${response.status} ${text}`);
  return JSON.parse(text);
}
