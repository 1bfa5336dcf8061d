/** A REST client for the scheduling tests. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { Message, ScheduledItem, ScheduleRequest } from '@parley/sdk';
import { waitFor } from '../../../core/testing/wait-for.ts';

export class ScheduleUser {
  readonly password: string = 'correct horse battery';
  userId = '';
  sessionId = '';
  token = '';
  readonly #username = `u${randomUUID()}`;
  readonly #server: { readonly url: string };

  constructor(server: { readonly url: string }) {
    this.#server = server;
  }

  async signIn(how: 'signUp' | 'logIn'): Promise<this> {
    const route = how === 'signUp' ? 'POST /v1/auth/signup' : 'POST /v1/auth/login';
    const { tokens } = await this.call<{
      tokens: Record<'userId' | 'sessionId' | 'accessToken', string>;
    }>(route, {
      username: this.#username,
      password: this.password,
    });
    ({ userId: this.userId, sessionId: this.sessionId, accessToken: this.token } = tokens);
    return this;
  }

  async call<T>(route: string, body?: object): Promise<T> {
    const [method = '', path = ''] = route.split(' ');
    const headers = {
      'content-type': 'application/json',
      ...(this.token && { authorization: `Bearer ${this.token}` }),
    };
    const response = await fetch(this.#server.url + path, {
      method,
      headers,
      ...(body && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    assert.ok(response.ok, `${route}: ${text}`);
    return JSON.parse(text || '{}') as T;
  }

  async createGroup(members: string[] = []): Promise<string> {
    const request = { requestId: randomUUID(), name: 'Crew', members };
    return (await this.call<{ conversationId: string }>('POST /v1/conversations', request))
      .conversationId;
  }

  send(to: string, body: object): Promise<{ conversationId: string }> {
    return this.call(`POST /v1/conversations/${to}/messages`, { body });
  }

  create(request: ScheduleRequest): Promise<ScheduledItem> {
    return this.call('POST /v1/scheduled', { requestId: randomUUID(), ...request });
  }

  schedule(conversationId: string, body: string, dueTimeMs: number): Promise<ScheduledItem> {
    return this.create({ conversationId, message: { text: { body } }, dueTimeMs });
  }

  async list(after = ''): Promise<ScheduledItem[]> {
    const { items = [], hasMore } = await this.call<{ items?: ScheduledItem[]; hasMore?: boolean }>(
      `GET /v1/scheduled?afterItemId=${after}`,
    );
    return hasMore === true ? [...items, ...(await this.list(items.at(-1)?.itemId))] : items;
  }

  async waitUntilSent(): Promise<void> {
    await waitFor(async () => (await this.list()).length === 0, 'all items to be sent');
  }

  async readMessages(id: string): Promise<Message[]> {
    const { messages } = await this.call<{ messages: Message[] }>(
      `GET /v1/conversations/${id}/messages`,
    );
    return messages
      .filter(({ content }) => content?.message)
      .sort((a, b) => a.sequence - b.sequence);
  }

  async readTexts(id: string): Promise<string[]> {
    return (await this.readMessages(id)).map(({ content }) => content?.message?.text?.body ?? '');
  }
}
