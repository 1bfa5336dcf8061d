/** A server with spam protection, an admin, and a channel of people whom no other account knows. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { RestUser, type Json } from '../../harness/users/rest-user.ts';
import { execParley } from '../../harness/cli.ts';

export class SpamUser extends RestUser {
  /** Calls a method over Connect. A rejection throws the response body. */
  async call(method: string, request: Json = {}): Promise<Json> {
    const path = `/parley.client.v1.${method.replace('.', 'Service/')}`;
    const response = await this.request('POST', path, request);
    assert.equal(response['status'], 200, JSON.stringify(response));
    return response;
  }

  async create(members: readonly string[], more: Json = {}): Promise<string> {
    const request = { requestId: randomUUID(), name: randomUUID(), members, ...more };
    return String((await this.call('Conversations.Create', request))['conversationId']);
  }

  add(conversationId: string, userIds: readonly string[]): Promise<Json> {
    return this.call('Conversations.AddMembers', { conversationId, userIds });
  }

  send(to: string, message: Json = buildMessage(), more: Json = {}): Promise<Json> {
    return this.call('Messages.Send', { to, body: { message }, ...more });
  }
}

export class SpamFixture {
  readonly server: ServerUnderTest = new ServerUnderTest({
    env: {
      PARLEY_SPAM_PROTECTION: 'on',
      PARLEY_GATEWAY_THREADS: '2',
      PARLEY_SIGNUPS_PER_HOUR: '1000',
    },
  });
  readonly people: SpamUser[] = [];
  admin!: SpamUser;
  general = '';

  async start(peopleCount: number): Promise<void> {
    await this.server.start();
    this.admin = await this.signUp();
    await this.parley('user', 'role', this.admin.name, 'admin');
    while (this.people.length < peopleCount) this.people.push(await this.signUp());
    this.general = await this.admin.create(this.listIds(0), { name: 'general', channel: true });
  }

  listIds(from: number, to?: number): string[] {
    return this.people.slice(from, to).map(({ userId }) => userId);
  }

  /** The new user is a member of the channel. */
  async signUp(): Promise<SpamUser> {
    const user = await new SpamUser(this.server.url, `u${randomUUID().slice(0, 8)}`).signUp();
    if (this.general !== '') await user.call('Channels.Join', { conversationId: this.general });
    return user;
  }

  async parley(...args: string[]): Promise<string> {
    return (await execParley(['--data-dir', this.server.dataDir, ...args])).stdout;
  }
}

export function buildMessage(...entities: Json[]): Json {
  return { text: { body: 'Hello', entities: entities.map((each) => ({ length: 5, ...each })) } };
}
