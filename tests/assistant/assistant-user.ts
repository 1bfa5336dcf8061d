/** A user who writes messages through REST and calls the assistant. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createClient, type Client } from '@parley/sdk';
import { nodeWebSocket } from '@parley/sdk/node';
import { RestUser, type Json } from '../harness/users/rest-user.ts';

export class AssistantUser extends RestUser {
  async call(method: string, path: string, body?: Json): Promise<Json> {
    const response = await this.request(method, path, body);
    assert.ok(Number(response['status']) < 300, JSON.stringify(response));
    return response;
  }

  async createGroup(fields: Json): Promise<string> {
    const group = { requestId: randomUUID(), name: 'Crew', ...fields };
    return String((await this.call('POST', '/v1/conversations', group))['conversationId']);
  }

  async post(id: string, body: string, fields: Json = {}): Promise<number> {
    const sent = await this.call('POST', `/v1/conversations/${id}/messages`, {
      body: { message: { text: { body }, ...fields } },
    });
    return Number(sent['sequence']);
  }

  summarize(conversationId: string, fields: Json = {}): Promise<Json> {
    return this.request('POST', '/v1/assistant/summary', { conversationId, ...fields });
  }

  async connect(url: string): Promise<Client> {
    const { token, userId } = this;
    const client = createClient({
      url,
      credential: async () => ({ token, userId }),
      transports: [await nodeWebSocket()],
    });
    await client.start();
    return client;
  }
}
