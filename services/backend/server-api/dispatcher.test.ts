import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { SERVER_METHODS } from '../../../api/codecs/server-methods.ts';
import type { AuditEvent } from '../../accounts/audit/contract.ts';
import { SERVICE_SCOPES, type ServiceScope } from '../../accounts/identity/contract.ts';
import type { ServerCallContext, ServerHandlers } from './contract.ts';
import { UNCHANGED_BUILT_IN } from '../../accounts/applications/application-table.ts';
import { ServerApiDispatcher } from './dispatcher.ts';
import { ApplicationWork } from '../../../api/admission/application-work.ts';

/** A token is its list of scopes, then `@` and its application unless that is 1. Every method has the same handler. */
function createFixture(handle: (call: ServerCallContext) => unknown = () => undefined) {
  const state = {
    nowMs: 0,
    handled: 0,
    isRevoked: false,
    isAuditDown: false,
    entries: [] as AuditEvent[],
  };
  const handler = async (_: object, context: ServerCallContext) => {
    state.handled++;
    await handle(context);
    return {};
  };
  const handlers = Object.fromEntries(
    SERVER_METHODS.map(({ descriptor }) => [descriptor.localName, handler]),
  );
  const timers = new VirtualTime();
  const dispatcher = new ServerApiDispatcher({
    handlers: handlers as unknown as ServerHandlers,
    applications: { find: async (id) => ({ ...UNCHANGED_BUILT_IN, id: Number(id) }) },
    identity: {
      verifyServiceToken: async (token) => {
        if (state.isRevoked) throw new ParleyError('TOKEN_INVALID', 'revoked');
        const [scopes = '', application = 1] = token.split('@');
        return {
          tokenId: 't1',
          name: 'shop',
          scopes: scopes.split(',') as ServiceScope[],
          application: Number(application),
          createTimeMs: 0,
        };
      },
    },
    audit: {
      enqueue: (entry) => void state.entries.push(entry),
      record: async (entry) => {
        if (state.isAuditDown) throw new ParleyError('BACKEND_UNAVAILABLE', 'down');
        return `entry ${state.entries.push(entry)}`;
      },
    },
    keyedRequests: { claim: () => assert.fail('no call has a key') },
    work: new ApplicationWork({
      limits: { rateLimits: 'off', frameRate: 1, requestRate: 1, applicationWorkRate: 1 },
      clock: timers,
      timers,
    }),
    codecs: {
      use: (work) =>
        work({
          checkRequest: async () => ({ cost: 0 }),
          formatResponse: () => assert.fail('no call accepts JSON'),
        }),
    },
    timers,
    clock: { nowMs: () => state.nowMs, monotonicMs: () => state.nowMs },
  });
  const call = (method: string, serviceToken = 'server', request: Uint8Array = new Uint8Array()) =>
    dispatcher.handleServerCall({
      method,
      serviceToken,
      request,
      address: '192.0.2.1',
    });
  return { state, call, timers };
}

describe('the dispatcher of the server-side API', () => {
  it('runs each method only with its own scope or with `server`', async () => {
    for (const { descriptor, scope } of SERVER_METHODS) {
      const { state, call } = createFixture();
      const others = SERVICE_SCOPES.filter((other) => other !== scope && other !== 'server');
      assert.equal(others.length, SERVICE_SCOPES.length - 2, `${scope} can be granted`);
      await assert.rejects(call(descriptor.name, others.join()), {
        reason: 'SCOPE_REQUIRED',
        details: { scope },
      });
      assert.equal(state.handled, 0);
      assert.equal(state.entries[0]?.outcome, 'SCOPE_REQUIRED');
      await call(descriptor.name, scope);
      await call(descriptor.name, 'server');
      assert.equal(state.handled, 2);
    }
  });

  it("keeps the built-in application's settings and webhooks out of `server`", async () => {
    const { call } = createFixture();
    for (const { descriptor, scope } of SERVER_METHODS) {
      const result = call(descriptor.name, 'server@0');
      if (/Application|Webhook|PushCredentials/.test(descriptor.name))
        await assert.rejects(result, { reason: 'SCOPE_REQUIRED', details: { scope } });
      else await result;
      await call(descriptor.name, `${scope}@0`);
    }
  });

  it('serves other applications while one is at its limit of calls or bytes', async () => {
    const method = SERVER_METHODS.find(({ descriptor }) => descriptor.name === 'UploadFile');
    const large = method?.input.encode({ data: new Uint8Array(8_000_000) });
    for (const [length, request] of [
      [512, undefined],
      [5, large],
    ] as const) {
      const { call } = createFixture();
      const running = Array.from({ length }, () => call('UploadFile', 'server', request));
      await Promise.all([
        ...running,
        assert.rejects(call('UploadFile', 'server', request), { reason: 'OVERLOADED' }),
        call('UploadFile', 'server@2', request),
      ]);
    }
  });

  it('lets `server` send as a user, but not import', async () => {
    const asUser = createFixture((call) => call.requireScope('act_as'));
    await asUser.call('SendMessage');
    await assert.rejects(asUser.call('SendMessage', 'messages:send'), {
      reason: 'SCOPE_REQUIRED',
      message: /--scope messages:send,act_as/,
    });
    await assert.rejects(createFixture((call) => call.requireScope('import')).call('SendMessage'), {
      reason: 'SCOPE_REQUIRED',
    });
  });

  it('rejects a revoked token after one second, even if it is in constant use', async () => {
    const { state, call } = createFixture();
    await call('GetUser');
    state.isRevoked = true;
    state.nowMs = 999;
    await call('GetUser');
    state.nowMs = 1000;
    await assert.rejects(call('GetUser'), { reason: 'TOKEN_INVALID' });
  });

  it('audits a change with its targets, and does not start one that it cannot audit', async () => {
    const { state, call } = createFixture((context) => {
      context.addTarget('cnv_1');
      context.addTarget('usr_1');
    });
    await call('BanMember');
    assert.deepEqual(state.entries.at(-1), {
      act: 'server-api.ban-member',
      by: 'token t1',
      from: '192.0.2.1',
      about: 'cnv_1',
      outcome: 'done',
      closes: 'entry 1',
      details: { count: 2, targets: ['cnv_1', 'usr_1'] },
    });
    state.isAuditDown = true;
    await assert.rejects(call('BanMember'), { reason: 'BACKEND_UNAVAILABLE' });
    assert.equal(state.handled, 1);
  });

  it('audits repeated reads and sends once every ten minutes', async () => {
    const { state, call, timers } = createFixture();
    for (const nowMs of [0, 1, 600_000]) {
      state.nowMs = nowMs;
      timers.advanceSync(1000);
      await call('SendMessage');
      await call('ListMessages');
    }
    assert.equal(state.entries.length, 4);
  });

  it('audits every conversation that is read, in a few entries', async () => {
    let count = 0;
    const { state, call, timers } = createFixture((context) =>
      context.addTarget(`cnv_${count++ % 1500}`),
    );
    for (let i = 0; i < 3000; i++) await call('ListMessages');
    timers.advanceSync(1000);
    assert.equal(state.entries.length, 3);
    assert.deepEqual(
      state.entries.flatMap<unknown>(({ about, details }) => details?.['targets'] ?? about),
      Array.from({ length: 1500 }, (_, i) => `cnv_${i}`),
    );
  });

  it('rejects calls over the in-flight limit until others finish, and counts reads apart', async () => {
    const { call } = createFixture();
    const running = Array.from({ length: 512 }, () => call('GetUser'));
    const [read, send] = [call('GetUser'), call('SendMessage')];
    await assert.rejects(read, { reason: 'OVERLOADED' });
    await Promise.all([...running, send]);
    await call('GetUser');
  });
});
