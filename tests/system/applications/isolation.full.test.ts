// @gate
// @no-rerun
/** Calls every method with the IDs of another application and of the workspace. The requests are in isolation/cases.ts. */
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { after, before, describe, it } from 'mocha';
import type { AnyMethodName } from '../../../api/methods/method-names.ts';
import { METHOD_RULES } from '../../../api/methods/method-table.ts';
import { directConversationRaw, encodeId, parseId } from '../../../core/ids.ts';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { listen } from '../../../services/push/testing/fake-service.ts';
import { FakeWebPush } from '../../../services/push/testing/fake-web-push.ts';
import { BrokerClient } from './broker-client.ts';
import { ApplicationsFixture } from './fixture.ts';
import { CONTROL_ERRORS, listCases, RUN_ONCE, type Own } from './isolation/cases.ts';
import { MethodClient } from './isolation/method-client.ts';
import { Tenant, type Environment, type Ids } from './isolation/tenant.ts';

/** The fields that differ between two identical reads. */
const VOLATILE = new Set([
  'requestId',
  'connectionId',
  'syncToken',
  'serverTimeMs',
  'lastSeenTimeMs',
  'durationMs',
  'plaintextUrl',
  'url',
  'urlExpireTimeMs',
]);

function serialize(value: unknown): string {
  return JSON.stringify(value, (key, field: unknown) => {
    // These lists are ordered by last activity.
    if ((key === 'devices' || key === 'sessions') && Array.isArray(field))
      return field.map(serialize).toSorted();
    return VOLATILE.has(key) ? undefined : field;
  });
}

/** Changes the last character, so that each ID stays valid and a user ID keeps its application. */
function toMissingIds(ids: Ids): Ids {
  const entries = Object.entries(ids).map(([name, id]) => [
    name,
    id.slice(0, -1) + (id.endsWith('0') ? '1' : '0'),
  ]);
  return Object.fromEntries(entries) as Ids;
}

describe('the isolation of applications', () => {
  const deliveries: { path: string; body: string }[] = [];
  const receiver = createServer((request, response) => {
    void readText(request).then((body) => {
      deliveries.push({ path: request.url ?? '', body });
      return response.end();
    });
  });
  const push = new FakeWebPush();
  let fixture: ApplicationsFixture;
  let env: Environment;
  let grpcPort: number;
  let shop: Tenant, clinic: Tenant, workspace: Tenant, builtIn: Tenant;

  async function readOwn(caller: Tenant): Promise<Own> {
    const { position } = await caller.call('Topics.Read', {
      topic: 'message-events',
      group: 'commit',
    });
    const { accessToken: peerToken, refreshToken } = caller.peer;
    const { syncToken, conversations } = await caller.call(
      'Sync.ListConversations',
      {},
      caller.peer,
    );
    const webhookUrl = env.webhookUrl + caller.name;
    return {
      ...caller.ids,
      syncToken,
      epoch: conversations[0]?.epoch ?? assert.fail(),
      agentId: env.agent.userId,
      thirdId: caller.third.userId,
      jwt: caller.jwt || shop.jwt,
      peerToken,
      refreshToken,
      position,
      webhookUrl,
    };
  }

  /** Returns the response, with placeholders for the IDs that it repeats from the request. */
  async function attempt(
    caller: Tenant,
    method: AnyMethodName,
    request: unknown,
    ids: Ids,
  ): Promise<string> {
    let response = serialize(await env.client.attempt(caller.getToken(method), method, request));
    const sent = JSON.stringify(request);
    for (const [name, id] of Object.entries(ids))
      if (sent.includes(id)) response = response.replaceAll(id, `<${name}>`);
    // A client can derive the ID of a DM from its two users.
    const direct = directConversationRaw(
      parseId('usr', caller.ids.ownerId, 'owner'),
      parseId('usr', ids.userId, 'peer'),
    );
    response = response.replaceAll(encodeId('cnv', direct), '<direct>');
    // An application's name is public, and this message helps its developer to fix a JWT.
    return method === 'Auth.ExchangeToken' ? response.replace(/"message":".*?",/, '') : response;
  }

  async function assertUnchanged(
    victims: readonly Tenant[],
    action: () => Promise<string[]>,
  ): Promise<void> {
    const read = async (): Promise<unknown> =>
      JSON.parse(serialize(await Promise.all(victims.map((victim) => victim.readState()))));
    const state = await read();
    const problems = await action();
    assert.ok(problems.length === 0, problems.join('\n'));
    assert.deepEqual(await read(), state);
  }

  async function findLeaks(caller: Tenant, victim: Tenant): Promise<string[]> {
    const own = await readOwn(caller);
    const missingIds = toMissingIds(victim.ids);
    const [foreign, missing] = [listCases(victim.ids, own), listCases(missingIds, own)];
    const leaks: string[] = [];
    for (const { name } of Object.values(METHOD_RULES)) {
      assert.ok(name in foreign && foreign[name].length > 0, `add ${name} to isolation/cases.ts`);
      if (RUN_ONCE.has(name)) continue;
      const checks = foreign[name].map(async (request, i) => {
        const namesVictim = victim.findTraces(request).length > 0;
        const actual = await attempt(caller, name, request, victim.ids);
        const expected = namesVictim
          ? await attempt(caller, name, missing[name][i], missingIds)
          : actual;
        if (victim.findTraces(actual).length > 0)
          leaks.push(`${name}[${i}] returned foreign data: ${actual}`);
        if (actual !== expected)
          leaks.push(`${name}[${i}] returned ${actual}\n  but for missing IDs ${expected}`);
      });
      await Promise.all(checks);
    }
    return leaks;
  }

  const assertIsolated = (caller: Tenant, victim: Tenant): Promise<void> =>
    assertUnchanged([victim], () => findLeaks(caller, victim));

  async function readEvents(tenant: Tenant): Promise<unknown[]> {
    const events: unknown[] = [];
    for (const topic of (await tenant.call('Topics.List', {})).topics)
      for (let position = ''; ;) {
        const page = await tenant.call('Topics.Read', {
          topic,
          group: 'read',
          from: 'earliest',
          after: position,
        });
        if (page.events.length === 0) break;
        events.push(...page.events);
        position = page.position;
      }
    return events;
  }

  before(async () => {
    const webhookUrl = `http://127.0.0.1:${await listen(receiver)}/`;
    await push.start();
    grpcPort = await findFreePort();
    fixture = await ApplicationsFixture.start({
      PARLEY_GRPC_PORT: String(grpcPort),
      PARLEY_PUSH_PRIVATE: 'on',
      PARLEY_ENCRYPTION: 'on',
      PARLEY_MEDIA_PRIORITY: 'normal',
    });
    const client = new MethodClient(fixture.server.url, grpcPort);
    env = { fixture, client, push, webhookUrl, agent: await fixture.createStaff('agent') };
    const create = async (name: string): Promise<Tenant> =>
      new Tenant(env, name, await fixture.createApplication(`${name}-application`)).populate();
    const defaultApp = await fixture.openBuiltIn();
    [shop, clinic, workspace, builtIn] = await Promise.all([
      create('shop'),
      create('clinic'),
      new Tenant(env, 'workspace', defaultApp.token).populate(),
      new Tenant(env, 'builtin', defaultApp).populate(),
    ]);
    // An empty index would hide a leak.
    for (const tenant of [shop, clinic, workspace]) {
      await waitFor(
        async () => (await tenant.call('Messages.Search', { query: 'hello' })).hits.length > 0,
      );
      await waitFor(
        async () => (await tenant.call('Server.ListConversations', {})).conversations.length > 0,
      );
    }
  });

  after(async () => {
    await fixture.stop();
    receiver.close().closeAllConnections();
    await push.stop();
    for (const tenant of [shop, clinic, workspace, builtIn].filter(Boolean)) tenant.close();
  });

  it("hides another application from an application's user and token", () =>
    assertIsolated(shop, clinic));

  it("hides the workspace from an application's user and token", () =>
    assertIsolated(shop, workspace));

  it('hides an application from a workspace account and a token without an application', () =>
    assertIsolated(workspace, clinic));

  it('hides the workspace from the tightened built-in application', async () => {
    await fixture.tighten();
    await assertIsolated(builtIn, workspace);
  });

  it('delivers frames, presence, push, webhooks, events and subscriptions only within the boundary', async () => {
    const tenants = [clinic, workspace, shop];
    const conversations = tenants.map(({ ids }) => ids.conversationId);
    const users = tenants.flatMap(({ ids }) => [ids.ownerId, ids.userId]);
    const subscriber = new BrokerClient(grpcPort, shop.getToken('Broker.Subscribe'));
    await subscriber.subscribe(...conversations.map((conversationId) => ({ conversationId })));
    for (const { live } of tenants) await live.request({ focus: { conversations, users } });
    for (const tenant of tenants) {
      const { ids, live, peer, secret } = tenant;
      for (const conversationId of [...conversations, ...users.map((id) => `direct:${id}`)]) {
        await live.request({ typing: { conversationId, state: 'typing' } });
        await live.request({ receipt: { read: [{ conversationId, epoch: 1, sequence: 1 }] } });
      }
      await tenant.call('Presence.Set', { status: 'away' });
      const { conversationId, callId, participantId } = ids;
      await tenant.call(
        'Calls.Signal',
        { conversationId, callId, participantId, recipientId: callId, payload: secret },
        peer,
      );
    }
    for (const tenant of tenants)
      await tenant.send(tenant.ids.conversationId, { text: { body: `last ${tenant.secret}` } });

    for (const tenant of tenants) {
      const { frames } = tenant.live;
      const poll = async (): Promise<typeof frames> =>
        (await tenant.call('Session.Poll', { connectionId: tenant.ids.connectionId, waitMs: 1 }))
          .frames;
      await waitFor(async () => (await poll()).some(({ hint }) => hint?.topic === 'callSignal'));
      await waitFor(() => frames.some(({ presence }) => presence !== undefined));
      const channels: Record<string, () => unknown> = {
        // A reply can repeat the ID in its request.
        frames: () => frames.filter(({ id }) => id === 0),
        poll,
        push: () => push.taken.filter(({ endpoint }) => tenant.pushEndpoints.includes(endpoint)),
        webhook: () => deliveries.filter(({ path }) => path === `/${tenant.name}`),
        ...(tenant !== workspace && { events: () => readEvents(tenant) }),
        ...(tenant === shop && { subscription: () => subscriber.texts }),
      };
      for (const [channel, read] of Object.entries(channels)) {
        const label = `the ${channel} of ${tenant.name}`;
        const received = await waitFor(async () => {
          const text = JSON.stringify(await read());
          return text.includes(`last ${tenant.secret}`) && text;
        }, label);
        for (const other of tenants)
          if (other !== tenant) assert.deepEqual(other.findTraces(received), [], label);
      }
    }
  });

  // This positive control deletes the shop's data, so it runs last.
  it("accepts the same requests with the application's own IDs, and changes nothing outside it", () =>
    assertUnchanged([clinic, workspace], async () => {
      const cases = listCases(shop.ids, await readOwn(shop));
      const problems: string[] = [];
      for (const name of Object.keys(cases) as AnyMethodName[]) {
        const { applications, callers } = METHOD_RULES[name];
        const isDenied = applications === 'denied' && callers !== 'all' && callers !== 'itself';
        const expected = isDenied ? 'SCOPE_REQUIRED' : CONTROL_ERRORS[name];
        for (const [i, request] of cases[name].entries()) {
          const response = await attempt(shop, name, request, shop.ids);
          const reason = /"reason":"([A-Z_]+)"/.exec(response)?.[1];
          const isLeak = [clinic, workspace].some((other) => other.findTraces(response).length > 0);
          if (reason !== (CONTROL_ERRORS[`${name}[${i}]`] ?? expected) || isLeak)
            problems.push(`${name}[${i}] returned ${response}`);
        }
      }
      return problems;
    }));
});
