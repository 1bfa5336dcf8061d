/** Checks drafts, call signals and push suppression between every pair of nodes, through every shard. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createAuth } from '@parley/sdk/auth';
import { decodeUuid, getSlot, groupConversationRaw, parseId } from '../../core/ids.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import type { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { RestUser, type Json } from '../harness/users/rest-user.ts';

const WAIT = { timeoutMs: 60_000 };

interface Reader {
  readonly user: RestUser;
  /** The token of a second device. */
  readonly otherToken: string;
}

export class HintProbe {
  readonly #urls: readonly string[];
  readonly #push: FakeWebPush;
  readonly #sender: RestUser;
  /** One user and one group per shard. */
  readonly #readers = new Map<number, Reader>();
  readonly #groups = new Map<number, string>();
  #offlineEndpoint = '';

  constructor(urls: readonly string[], push: FakeWebPush) {
    this.#urls = urls;
    this.#push = push;
    this.#sender = new RestUser(urls[0] ?? '', 'sender');
  }

  async prepare(shards: number): Promise<void> {
    const [url = ''] = this.#urls;
    await this.#sender.signUp();
    const offline = await new RestUser(url, 'offline').signUp();
    const subscription = this.#push.subscribe();
    this.#offlineEndpoint = subscription.endpoint;
    await offline.registerPush(subscription);
    const members = [offline.userId];
    for (let i = 0; this.#readers.size < shards; i++) {
      const user = await new RestUser(url, `reader${i}`).signUp();
      const shard = getSlot(parseId('usr', user.userId, 'userId')) % shards;
      if (this.#readers.has(shard)) continue;
      assert.equal((await user.registerPush(this.#push.subscribe()))['status'], 200);
      const auth = createAuth({ url });
      await auth.logIn({ username: user.name, password: 'a long password' });
      this.#readers.set(shard, { user, otherToken: (await auth.credential('start')).token });
      members.push(user.userId);
    }
    const owner = parseId('usr', this.#sender.userId, 'userId');
    while (this.#groups.size < shards) {
      const requestId = randomUUID();
      const shard =
        getSlot(groupConversationRaw(owner, decodeUuid(requestId) ?? assert.fail())) % shards;
      if (this.#groups.has(shard)) continue;
      const group = await this.#sender.request('POST', '/v1/conversations', {
        requestId,
        name: 'Team',
        members,
      });
      this.#groups.set(shard, String(group['conversationId']));
    }
  }

  /** Connects the readers to the node at `url`, and sends to them from every node. */
  async check(url: string): Promise<void> {
    const clients: TestClient[] = [];
    try {
      for (const reader of this.#readers.values()) {
        const client = new TestClient({
          url: `${url.replace('http', 'ws')}/v1/ws`,
          format: 'json',
        });
        clients.push(client);
        assert.ok((await client.hello(reader.user.token, { features: ['hints'] })).ready);
        // `ready` can arrive before the home shard's leader has the route. A query follows the route on the same Link.
        assert.ok((await client.call('Sync.ListConversations', {})).result);
        await this.#checkDrafts(reader, client, url);
        await this.#checkSignals(reader.user, client);
      }
      // A slow response counts as offline, so a busy machine can need several attempts.
      const checks = [...this.#groups.values()].map((group) =>
        waitFor(() => this.#isPushSuppressed(group, clients), `push suppression at ${url}`, WAIT),
      );
      await Promise.all(checks);
    } finally {
      for (const client of clients) client.close();
    }
  }

  async #checkDrafts({ otherToken }: Reader, client: TestClient, gateway: string): Promise<void> {
    for (const url of this.#urls) {
      client.frames.length = 0;
      await call(url, otherToken, 'UserDataService/Put', {
        kind: 'draft',
        key: 'k',
        value: randomUUID(),
      });
      const hasHint = (): boolean => client.frames.some(({ hint }) => hint?.topic === 'userData');
      await waitFor(hasHint, `a draft from ${url} at ${gateway}`, WAIT);
    }
  }

  /** The reader starts the call, because each user can start only ten calls per minute. */
  async #checkSignals(reader: RestUser, client: TestClient): Promise<void> {
    const [first = ''] = this.#urls;
    const { token, userId } = this.#sender;
    const { conversationId, sequence: startSequence } = await reader.sendText(
      `direct:${userId}`,
      'call',
    );
    const callId = randomUUID();
    await call(first, reader.token, 'CallsService/Join', {
      conversationId,
      startSequence,
      participantId: callId,
    });
    const own = { conversationId, callId, participantId: randomUUID() };
    await call(first, token, 'CallsService/Join', own);
    for (const url of this.#urls) {
      // The signal is larger than a slab.
      const payload = url.padEnd(35_000, 'é');
      await call(url, token, 'CallsService/Signal', { ...own, recipientId: callId, payload });
      const hasSignal = (): boolean =>
        client.frames.some(({ hint }) => hint?.data.endsWith(payload));
      await waitFor(hasSignal, `a call signal from ${url}`, WAIT);
    }
    await call(first, token, 'CallsService/Leave', own);
  }

  /** The offline member's second notification shows that the round of the first message has ended. */
  async #isPushSuppressed(group: string, clients: readonly TestClient[]): Promise<boolean> {
    const listNotified = (body: string): string[] =>
      this.#push.taken
        .filter(({ payload }) => String(payload['body']).includes(body))
        .map(({ endpoint }) => endpoint);
    const bodies = [randomUUID(), randomUUID()] as const;
    for (const body of bodies) {
      const sequence = Number((await this.#sender.sendText(group, body))['sequence']);
      for (const client of clients)
        client.sendFrame({
          receipt: { delivered: [{ conversationId: group, epoch: 1, sequence }] },
        });
      await waitFor(
        () => listNotified(body).includes(this.#offlineEndpoint),
        'a notification',
        WAIT,
      );
    }
    return listNotified(bodies[0]).length === 1;
  }
}

async function call(url: string, token: string, method: string, request: Json): Promise<void> {
  const response = await new RestUser(url, '').request(
    'POST',
    `/parley.client.v1.${method}`,
    request,
    token,
  );
  assert.equal(response['status'], 200, `${method}: ${JSON.stringify(response)}`);
}
