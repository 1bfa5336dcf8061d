/** An application or the workspace, with one resource of every kind. */
import assert from 'node:assert/strict';
import { createHash, randomUUID } from 'node:crypto';
import type { AnyMethodName, ResponseOf } from '../../../../api/methods/method-names.ts';
import { METHOD_RULES } from '../../../../api/methods/method-table.ts';
import { encodeInviteCode, newId, parseId } from '../../../../core/ids.ts';
import { PERMISSIONS } from '../../../../core/rules/permissions.ts';
import { TestClient } from '../../../../gateways/testing/test-client.ts';
import type { FakeWebPush } from '../../../../services/push/testing/fake-web-push.ts';
import { MediaClient } from '../../../harness/users/media-client.ts';
import { APP_JWT_SETTINGS, signAppJwt } from '../../server-api/app-jwt.ts';
import type { Tokens } from '../../../../services/accounts/identity/contract.ts';
import { TestUser, type ApplicationsFixture, type TestApplication } from '../fixture.ts';
import type { MethodClient, Request } from './method-client.ts';

/** `userId` is the peer. Devices, files and other personal resources belong to the owner. */
export type Ids = Record<
  | 'application' | 'ownerId' | 'userId' | 'externalId' | 'deviceId' | 'sessionId' | 'connectionId'
  | 'conversationId' | 'directId' | 'channelId' | 'key' | 'messageId' | 'itemId' | 'callId' | 'participantId'
  | 'mediaId' | 'uploadId' | 'agentFileId' | 'fileId' | 'inviteId' | 'code' | 'guessedCode' | 'hookId' | 'emoji' | 'webhookId',
  string
>; // biome-ignore format: grouped by kind

export interface Environment {
  readonly fixture: ApplicationsFixture;
  readonly client: MethodClient;
  readonly push: FakeWebPush;
  readonly webhookUrl: string;
  /** A staff member who is admitted to every application, and is a member of every tenant's group. */
  readonly agent: TestUser;
}

/** The sequence of the peer's message in every group. It has a thread and a reaction. */
export const MESSAGE = 5;
export const FILE_MESSAGE: number = MESSAGE + 1;
export const BUTTON_MESSAGE: number = MESSAGE + 2;
export const BYTES: Buffer = Buffer.alloc(32, 1);
export const PARTS: { number: number; sha256: Buffer }[] = [
  { number: 1, sha256: createHash('sha256').update(BYTES).digest() },
];
export const TOMORROW_MS: number = Date.now() + 86_400_000;
export const IMAGE: Buffer = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==',
  'base64',
);

const HEARTBEAT_MS = 5000;

export class Tenant {
  readonly name: string;
  /** Appears in every name and message of this tenant. */
  readonly secret: string;
  readonly ids: Ids = {} as Ids;
  readonly pushEndpoints: string[] = [];
  readonly #env: Environment;
  readonly #app: TestApplication | undefined;
  readonly #serviceToken: string;
  #heartbeat: NodeJS.Timeout | undefined;
  /** A device has one connection, so the owner's WebSocket needs a second device. */
  #phone!: Pick<ResponseOf<'Server.IssueTokens'>, 'accessToken' | 'deviceId'>;
  owner!: TestUser;
  peer!: TestUser;
  /** Completes a group DM. */
  third!: TestUser;
  /** The owner's WebSocket. */
  live!: TestClient;
  jwt = '';

  /** For the workspace, `access` is a service token without an application. */
  constructor(env: Environment, name: string, access: TestApplication | string) {
    this.#env = env;
    this.name = name;
    this.secret = `classified${name}`;
    this.#app = typeof access === 'string' ? undefined : access;
    this.#serviceToken = typeof access === 'string' ? access : access.token;
  }

  /** Returns the service token or the user's token, whichever the method accepts. */
  getToken(method: AnyMethodName, user: TestUser = this.owner): string {
    return METHOD_RULES[method].scopes.length > 0 ? this.#serviceToken : user.accessToken;
  }

  call<M extends AnyMethodName>(
    method: M,
    request: Request<M>,
    user?: TestUser,
  ): Promise<ResponseOf<M>> {
    return this.#env.client.call(this.getToken(method, user), method, request);
  }

  send(to: string, fields: object = {}, user?: TestUser): Promise<ResponseOf<'Messages.Send'>> {
    const message = { text: { body: `hello ${this.secret}` }, ...fields };
    return this.call('Messages.Send', { to, body: { message } }, user);
  }

  /** Returns the IDs and text of this tenant that appear in a value. */
  findTraces(value: unknown): string[] {
    const text = JSON.stringify(value);
    return [this.secret, ...Object.values(this.ids)].filter((trace) => text.includes(trace));
  }

  async populate(): Promise<this> {
    const { ids, name } = this;
    // An application has no invitations, hooks or emoji, and the workspace has no keys, so these IDs may not exist.
    ids.inviteId = newId('inv', Date.now());
    ids.hookId = newId('usr', Date.now());
    for (const field of ['application', 'externalId', 'key', 'emoji'] as const)
      ids[field] = `${name}-${field.toLowerCase()}`;
    await (this.#app === undefined ? this.#createWorkspace() : this.#createApplication(this.#app));
    ids.deviceId = this.#phone.deviceId;
    ids.ownerId = this.owner.userId;
    ids.userId = this.peer.userId;
    ids.guessedCode = encodeInviteCode(
      parseId('cnv', ids.conversationId, 'group'),
      BYTES.subarray(0, 8),
    );
    ids.code ||= ids.guessedCode;
    await this.#createFiles();
    await this.#createMessages();
    await this.#createPersonalData();
    this.live = new TestClient({
      url: `${this.#env.fixture.server.url.replace('http', 'ws')}/v1/ws`,
      format: 'json',
    });
    assert.ok((await this.live.hello(this.#phone.accessToken, { features: ['hints'] })).ready);
    const { ready = assert.fail() } = await this.call('Session.Open', {
      id: 1,
      hello: { features: ['hints'] },
    });
    ids.connectionId = ready.connectionId;
    this.#heartbeat = setInterval(() => void this.#keepAlive(), HEARTBEAT_MS).unref();
    return this;
  }

  close(): void {
    clearInterval(this.#heartbeat);
    this.live.close();
  }

  /** Reads the tenant's state as its own users and backend see it. */
  readState(): Promise<unknown[]> {
    const { conversationId, directId, channelId, mediaId, uploadId, fileId, connectionId } =
      this.ids;
    const lists = [
      'Sync.ListConversations', 'Auth.ListSessions', 'Devices.List', 'Users.ListContacts', 'Keys.Get', 'Keys.GetVault',
      'UserData.List', 'Schedule.List', 'Calls.List', 'Threads.List', 'Channels.List', 'Emoji.List', 'Notifications.GetSettings',
    ] as const; // biome-ignore format: a compact list
    const details = ['Messages.ListRows', 'Conversations.ListMembers'] as const;
    return Promise.all([
      ...[this.owner, this.peer].flatMap((user) => [
        this.call('Users.Get', { userId: 'me' }, user),
        ...lists.map((method) => this.call(method, {}, user)),
      ]),
      ...[conversationId, directId, channelId].flatMap((id) =>
        details.map((method) => this.call(method, { conversationId: id })),
      ),
      ...[mediaId, uploadId].map((id) => this.call('Media.Get', { mediaId: id })),
      this.call('Conversations.Get', { conversationId }, this.#env.agent),
      this.call('Conversations.ListInvites', { conversationId }),
      this.call('Bots.ListHooks', { conversationId }),
      this.call('Session.Submit', { connectionId, frames: [{ pong: {} }] }),
      ...(this.#app === undefined
        ? [
            this.#env.fixture.admin
              .listWebhooks({})
              .then(({ webhooks }) =>
                webhooks
                  .filter(({ application }) => application === '')
                  .map(({ webhookId }) => webhookId),
              ),
          ]
        : [
            this.call('Server.GetApplication', {}),
            this.call('Server.ListUsers', {}),
            this.call('Server.ListWebhooks', {}),
            this.call('Server.ListRestrictions', { conversation: 'order' }),
            this.call('Server.GetFile', { mediaId: fileId }),
          ]),
    ]);
  }

  /** The call and the polling session would otherwise expire on a slow machine. */
  async #keepAlive(): Promise<void> {
    const { conversationId, callId, participantId, connectionId } = this.ids;
    await Promise.allSettled([
      this.call('Calls.Heartbeat', { conversationId, callId, participantId: callId }),
      this.call('Calls.Heartbeat', { conversationId, callId, participantId }, this.peer),
      this.call('Session.Poll', { connectionId, waitMs: 1 }),
      this.call('Session.Submit', { connectionId, frames: [{ pong: {} }] }),
    ]);
  }

  /** Every application uses the external IDs `owner` and `peer`, and the key `order`. */
  async #createApplication(app: TestApplication): Promise<void> {
    const { ids, secret: name } = this;
    const { agent, webhookUrl } = this.#env;
    await app.admit(agent);
    await app.grant(...PERMISSIONS);
    await app.update({
      jwt: {
        issuer: 'shop',
        audience: this.name,
        secret: APP_JWT_SETTINGS['PARLEY_APP_JWT_SECRET'],
      },
    });
    this.jwt = await signAppJwt('visitor', { aud: this.name });
    this.owner = await app.signIn('owner', { name });
    this.peer = await app.signIn('peer', { name, custom: { plan: 'pro' } });
    this.third = await app.signIn('third', { name });
    await this.call('Server.UpsertUser', { id: ids.externalId, name });
    this.#phone = await this.call('Server.IssueTokens', { user: 'owner', device: 'phone' });
    ids.sessionId = (
      await this.call('Server.IssueTokens', { user: 'owner', device: 'tablet' })
    ).sessionId;
    const members = [
      { user: 'owner', role: 'owner' },
      { user: 'peer' },
      { user: `parley:${agent.userId}` },
    ];
    const group = { name, members, custom: { plan: 'pro' } };
    ids.conversationId = (
      await this.call('Server.UpsertConversation', { ...group, key: 'order' })
    ).conversationId;
    ids.channelId = (
      await this.call('Server.UpsertConversation', { ...group, key: ids.key })
    ).conversationId;
    ids.fileId = (
      await this.call('Server.UploadFile', { name, mimeType: 'text/plain', data: BYTES })
    ).mediaId;
    const { webhook = assert.fail() } = await this.call('Server.CreateWebhook', {
      url: webhookUrl + this.name,
      topics: ['message-events'],
    });
    ids.webhookId = webhook.webhookId;
  }

  async #createWorkspace(): Promise<void> {
    const { ids, secret: name } = this;
    const { agent, fixture, webhookUrl } = this.#env;
    const { password } = await fixture.admin.createUser({ username: name });
    const logIn = async (): Promise<Tokens> =>
      (await this.#env.client.call('', 'Auth.LogIn', { username: name, password }))
        .tokens as Tokens;
    this.owner = new TestUser(fixture.server, await logIn());
    this.#phone = await logIn();
    this.peer = await fixture.createStaff(`${name}2`);
    this.third = await fixture.createStaff(`${name}3`);
    ids.externalId = `${name}2`;
    ids.sessionId = this.owner.tokens.sessionId;
    const group = { name, members: [this.peer.userId, agent.userId] };
    const { conversationId } = await this.call('Conversations.Create', {
      ...group,
      requestId: randomUUID(),
    });
    ids.conversationId = conversationId;
    ids.channelId = (
      await this.call('Conversations.Create', { ...group, requestId: randomUUID(), channel: true })
    ).conversationId;
    ({ inviteId: ids.inviteId, code: ids.code } = await this.call('Conversations.CreateInvite', {
      conversationId,
    }));
    ids.hookId = (await this.call('Bots.CreateHook', { conversationId, name })).hookId;
    await this.call('Emoji.Create', { name: ids.emoji, image: IMAGE });
    const { webhook = assert.fail() } = await fixture.admin.addWebhook({
      url: webhookUrl + this.name,
      topics: ['message-events'],
    });
    ids.webhookId = webhook.webhookId;
  }

  async #createFiles(): Promise<void> {
    const { ids, owner, secret: name } = this;
    const media = new MediaClient(this.#env.fixture.server, owner.accessToken, owner.userId);
    const file = { name, mimeType: 'application/octet-stream' };
    ids.mediaId = await media.upload(BYTES, file);
    const { agent, fixture } = this.#env;
    ids.agentFileId = await new MediaClient(fixture.server, agent.accessToken, agent.userId).upload(
      BYTES,
      file,
    );
    const upload = await media.create(BYTES, file);
    await media.putPart(upload.parts[0] ?? assert.fail(), BYTES, upload.partBytes);
    ids.uploadId = upload.mediaId;
    ids.fileId ||= ids.mediaId;
  }

  async #createMessages(): Promise<void> {
    const { ids, peer } = this;
    const { conversationId } = ids;
    let commit = await this.send(conversationId, {}, peer);
    while (commit.sequence < MESSAGE) commit = await this.send(conversationId, {}, peer);
    assert.equal(commit.sequence, MESSAGE);
    ids.messageId = commit.messageId;
    await this.send(conversationId, { attachments: [{ mediaId: ids.mediaId }] });
    const message = { text: { body: this.secret } };
    await this.call('Server.SendMessage', {
      conversation: `parley:${conversationId}`,
      idempotencyKey: 'buttons',
      body: { message: { ...message, buttons: [{ buttons: [{ id: 'yes', label: 'Yes' }] }] } },
    });
    await this.send(
      conversationId,
      { attachments: [{ mediaId: ids.agentFileId }] },
      this.#env.agent,
    );
    await this.send(conversationId, { threadRoot: MESSAGE });
    await this.call('Messages.Send', {
      to: conversationId,
      body: { reaction: { target: { sequence: MESSAGE }, emoji: '👍', op: 'add' } },
    });
    ids.directId = (await this.send(`direct:${peer.userId}`)).conversationId;
    [ids.itemId, ids.callId, ids.participantId] = [randomUUID(), randomUUID(), randomUUID()];
    await this.call('Schedule.Create', {
      requestId: ids.itemId,
      conversationId,
      message,
      dueTimeMs: TOMORROW_MS,
    });
    const { sequence: startSequence } = await this.send(conversationId);
    await this.call('Calls.Join', { conversationId, participantId: ids.callId, startSequence });
    await this.call('Calls.Join', { conversationId, participantId: ids.participantId }, peer);
  }

  async #createPersonalData(): Promise<void> {
    for (const [user, { accessToken, deviceId }] of [
      [this.owner, this.#phone],
      [this.peer, this.peer.tokens],
    ] as const) {
      await this.call(
        'Keys.Put',
        { accountKey: BYTES, packages: [BYTES], lastPackage: BYTES },
        user,
      );
      await this.call('UserData.Put', { kind: 'draft', key: 'order', value: this.secret }, user);
      const subscription = this.#env.push.subscribe();
      this.pushEndpoints.push(subscription.endpoint);
      const push = { provider: 'webpush', token: JSON.stringify(subscription), preview: 'full' };
      await this.#env.client.call(accessToken, 'Devices.Update', { deviceId, device: { push } });
    }
  }
}
