// @gate
// @group api
/** Checks the order of the admission steps for every method of the table, on every transport that serves it. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import type { DescMethod } from '@bufbuild/protobuf';
import { afterEach, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { GrpcPort } from '../../gateways/grpc/grpc-port.ts';
import { PlainApi } from '../../gateways/rest/plain/plain-api.ts';
import { buildRequest } from '../../gateways/testing/http-request.ts';
import { ListeningFixture } from '../../gateways/testing/listening-fixture.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { AdminService } from '../../proto/gen/parley/admin/v1/admin_pb.ts';
import { BrokerService } from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import { Sessions } from '../../proto/gen/parley/broker/v1/sessions_pb.ts';
import { SessionService } from '../../proto/gen/parley/client/v1/session_pb.ts';
import { TopicsService } from '../../proto/gen/parley/events/v1/events_pb.ts';
import { ServerService } from '../../proto/gen/parley/server/v1/server_pb.ts';
import type { AuditEvent } from '../../services/accounts/audit/contract.ts';
import type { ServiceScope } from '../../services/accounts/identity/contract.ts';
import { ServerApiDispatcher } from '../../services/backend/server-api/dispatcher.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { getMethod, getRule } from '../codecs/methods.ts';
import { SERVER_METHODS } from '../codecs/server-methods.ts';
import { METHOD_RULES, METHODS, type MethodRule } from '../methods/method-table.ts';
import { toCounterKey } from './request-rate.ts';
import { toRateKey } from './service-tokens.ts';

/** Returns the reason of a rejection that came before the body was read, or else READ. */
type Send = (token: string) => Promise<string>;
type Endpoint = readonly [MethodRule, Send];

const READ = 'the body was read';
const LIMIT = 10_000;
const UNARY = [...METHODS.map((name) => getMethod(name)), ...SERVER_METHODS];
const { poll, submit } = SessionService.method;

describe('admission', () => {
  const fixture = new ListeningFixture();
  const revoked = new Set<string>();
  let audited: AuditEvent[];
  let aheadMs = 0;
  afterEach(() => fixture.end());

  /** In this test, a service token lists its scopes. */
  async function getScopes(token: string): Promise<ServiceScope[]> {
    if (token === 'pst_unknown' || revoked.has(token))
      throw new ParleyError('TOKEN_INVALID', 'unknown');
    return token.slice(4).split(',') as ServiceScope[];
  }

  async function open(): Promise<void> {
    audited = [];
    revoked.clear();
    fixture.verifyServiceToken = getScopes;
    fixture.serverApi = new ServerApiDispatcher({
      handlers: {},
      identity: {
        verifyServiceToken: async (token: string) => ({
          tokenId: 't',
          scopes: await getScopes(token),
        }),
      },
      audit: { enqueue: (entry: AuditEvent) => audited.push(entry) },
      clock: { nowMs: () => REAL_CLOCK.nowMs(), monotonicMs: () => aheadMs },
      timers: REAL_TIMERS,
    } as never);
    await fixture.open({ requestRate: LIMIT });
  }

  function overHttp(line: string, type = 'application/json'): Send {
    return async (token) => {
      let isRead = false;
      async function* readBody(): AsyncIterable<Uint8Array> {
        isRead = true;
        yield Buffer.from('{');
      }
      const request = buildRequest(line, { token, headers: { 'content-type': type } });
      const { body = '', trailers } = await fixture.router.handle({ ...request, body: readBody() });
      let text = '';
      if (typeof body === 'string' || body instanceof Uint8Array)
        text = Buffer.from(body).toString();
      else for await (const chunk of body) text += Buffer.from(chunk).toString();
      const status =
        trailers?.()['grpc-status-details-bin'] ?? /details-bin: (\S+)/.exec(text)?.[1];
      if (status !== undefined) text = Buffer.from(status, 'base64').toString();
      const reason = /[A-Z]{4,}_[A-Z]+/.exec(text)?.[0] ?? text;
      // A GET has no body, so its query has an unknown field instead.
      return isRead || reason === 'UNKNOWN_FIELD' ? READ : reason;
    };
  }

  function overRpc(methods: readonly DescMethod[], type: string): Endpoint[] {
    return methods.map((method) => [getRule(method), overHttp(`POST ${toPath(method)}`, type)]);
  }

  /** Sends every kind of caller to each endpoint, first under the rate limit and then over it. */
  async function checkOrder(endpoints: readonly Endpoint[], isLive = false): Promise<void> {
    assert.ok(endpoints.length > 0);
    const { identity, gateway } = fixture.running;
    const [user, guest, bot] = [
      identity.person('ann'),
      identity.guest('gus', ''),
      identity.bot('bot', 'send'),
    ];
    const listCallers = (
      rule: MethodRule,
    ): [token: string, outcome: string, rateKey?: string][] => {
      const isOff =
        rule.feature !== 'none' && !gateway.surroundings.features.includes(rule.feature);
      const expect = (isAllowed: boolean): string =>
        isOff ? 'FEATURE_DISABLED' : isAllowed ? READ : 'SCOPE_REQUIRED';
      const scoped = `pst_${rule.scopes.join(',')}`;
      if (isLive)
        return [
          [user.token, expect(rule.callers !== 'services'), user.userId],
          [guest.token, expect(rule.callers === 'all' || rule.guests), guest.userId],
        ];
      switch (rule.callers) {
        case 'all':
          return [['', expect(true), '@127.0.0.1']];
        case 'itself':
          return [
            ['unknown', 'TOKEN_INVALID'],
            [user.token, READ],
          ];
        case 'signed-in':
          return [
            ['unknown', 'TOKEN_INVALID'],
            [user.token, expect(true), user.userId],
            [guest.token, expect(rule.guests), guest.userId],
            [bot.token, expect(rule.sendOnlyBots), bot.userId],
          ];
        case 'services':
          if (rule.name === 'Topics.Renew')
            return [
              [user.token, expect(false), user.userId],
              ['pst_chat', 'SCOPE_REQUIRED', `denied ${toRateKey('pst_chat')}`],
              [scoped, expect(true)],
            ];
          return [
            ['pst_unknown', 'TOKEN_INVALID'],
            [user.token, expect(false), user.userId],
            ['pst_chat', 'SCOPE_REQUIRED', toRateKey('pst_chat')],
            [scoped, expect(true), toRateKey(scoped)],
          ];
        case 'backends':
          return [
            ['pst_unknown', 'TOKEN_INVALID'],
            [user.token, 'TOKEN_INVALID'],
            ['pst_chat', 'SCOPE_REQUIRED', `denied ${toRateKey('pst_chat')}`],
            [scoped, READ],
          ];
      }
    };
    for (const isOverLimit of [false, true])
      for (const [rule, send] of endpoints)
        for (const [token, outcome, key] of listCallers(rule)) {
          const limiter = gateway.rates[isLive && rule.rate === 'live' ? 'live' : 'requests'];
          const isOwnCount = !/^(?:@|denied )/.test(key ?? '');
          const take = (count: number): number =>
            limiter.take(toCounterKey(key ?? '', isOwnCount ? rule : {}), gateway.nowMs(), count)
              .remaining;
          const isLimited = isOverLimit && key !== undefined;
          const before = take(isLimited ? limiter.quota : 0);
          assert.equal(
            await send(token),
            isLimited ? 'RATE_LIMITED' : outcome,
            `${rule.name} ${token}`,
          );
          if (!isOverLimit && key !== undefined)
            assert.notEqual(take(0), before, `${rule.name} was not counted`);
        }
    const denials = audited.filter(({ outcome }) => outcome === 'SCOPE_REQUIRED');
    assert.equal(
      denials.length,
      endpoints.filter(([rule]) => rule.handler === 'server-api').length,
    );
  }

  const unary = [...UNARY.map(({ descriptor }) => descriptor), poll, submit];
  const plain = new PlainApi(undefined as never, undefined as never, undefined as never);
  const transports: Record<string, readonly Endpoint[]> = {
    REST: UNARY.map(({ rule, http }) => [
      rule,
      overHttp(`${http.verb} ${http.path.replaceAll(/\{[^}]+\}/g, '1')}?nope=1`),
    ]),
    'plain REST': [...plain.all()].flatMap(({ verb, path, policy: { name } }) =>
      verb === 'POST' && name !== undefined
        ? [[METHOD_RULES[name], overHttp(`POST ${path}`)] as const]
        : [],
    ),
    'long polling': [poll, submit].map((method) => [
      getRule(method),
      overHttp(`POST /v1/session:${method.localName}`),
    ]),
    Connect: overRpc(unary, 'application/json'),
    'gRPC on the HTTP port': overRpc(
      [...unary, TopicsService.method.subscribe],
      'application/grpc',
    ),
    'gRPC-Web': overRpc(unary, 'application/grpc-web'),
  };
  for (const [name, endpoints] of Object.entries(transports))
    it(`authenticates, authorizes and rate-limits before reading the body: ${name}`, async () => {
      await open();
      await checkOrder(endpoints);
    });

  it('does the same on the gRPC port, without waiting for the message', async () => {
    await open();
    const services = [ServerService, BrokerService, Sessions];
    const port = new GrpcPort({
      services: services.map((descriptor) => ({ descriptor, handlers: {} })),
      admission: fixture.admission,
      ...{
        host: '127.0.0.1',
        port: 0,
        keepaliveMs: 30_000,
        isReady: () => true,
        timers: REAL_TIMERS,
      },
    });
    const session = connect(`http://127.0.0.1:${await port.start()}`);
    const toEndpoint = (method: DescMethod): Endpoint => [
      getRule(method),
      async (token) => {
        const call = session.request({
          ':method': 'POST',
          ':path': toPath(method),
          'content-type': 'application/grpc',
          authorization: `Bearer ${token}`,
        });
        // Once the library reads this prefix of an oversized message, it rejects the call without a reason.
        call.write(Buffer.of(0, 1, 0, 0, 0));
        const [response] = (await once(call, 'response')) as [Record<string, string>];
        call.resume().end();
        return response['parley-reason'] ?? READ;
      },
    ];
    try {
      await checkOrder(services.flatMap(({ methods }) => methods.map(toEndpoint)));
    } finally {
      session.destroy();
      await port.stop();
    }
  });

  it('does the same for call frames', async () => {
    await open();
    const clients = new Map<string, TestClient>();
    const call = async (method: string, token: string): Promise<string> => {
      let client = clients.get(token);
      if (client === undefined) {
        client = new TestClient({ url: `${fixture.url}/v1/ws`, format: 'json' });
        clients.set(token, client);
        await client.hello(token);
      }
      const { reason = '' } = (await client.call(method, { nope: 1 })).error ?? {};
      return reason === 'UNKNOWN_FIELD' ? READ : reason;
    };
    await checkOrder(
      METHODS.map((name) => [METHOD_RULES[name], (token) => call(name, token)]),
      true,
    );
  });

  it('authorizes operators and incoming webhooks before reading the body', async () => {
    const denial = new ParleyError('ROLE_REQUIRED', 'denied');
    fixture.operators = {
      ...fixture.operators,
      authorizeOperatorCall: () => Promise.reject(denial),
    };
    await open();
    for (const token of [fixture.running.identity.person('ann').token, 'pst_chat'])
      for (const method of AdminService.methods)
        assert.equal(await overHttp(`POST ${toPath(method)}`)(token), denial.reason, method.name);
    assert.equal(await overHttp('POST /hooks/phk_unknown')(''), 'no_service');
  });

  it('rejects an operator whose token is in its grace period', async () => {
    fixture.operators = { ...fixture.operators, authorizeOperatorCall: () => Promise.resolve() };
    await open();
    const { identity } = fixture.running;
    const { token } = identity.person('ann');
    const send = overHttp(`POST ${toPath(AdminService.method.setUserRole)}`);
    assert.equal(await send(token), READ);
    const caller = await identity.verify(token);
    identity.verify = async () => ({ ...caller, isInGrace: true });
    assert.equal(await send(token), 'TOKEN_EXPIRED');
    identity.verify = async () => ({ ...caller, isInGrace: true, isOutageToken: true });
    assert.equal(await send(token), 'BACKEND_UNAVAILABLE');
  });

  it('stops reading the bodies of a known token once a call finds it revoked', async () => {
    await open();
    const send = overHttp(`POST ${toPath(ServerService.method.batchUpsertUsers)}`);
    assert.deepEqual([await send('pst_server'), await send('pst_chat')], [READ, 'SCOPE_REQUIRED']);
    revoked.add('pst_server').add('pst_chat');
    aheadMs += 1000;
    assert.equal(
      (await fixture.request('GET /v1/server/users/a', { token: 'pst_server' })).status,
      401,
    );
    for (const token of revoked) assert.equal(await send(token), 'TOKEN_INVALID');
  });
});

function toPath({ parent, name }: DescMethod): string {
  return `/${parent.typeName}/${name}`;
}
