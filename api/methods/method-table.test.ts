import assert from 'node:assert/strict';
import { MethodOptions_IdempotencyLevel as IdempotencyLevel } from '@bufbuild/protobuf/wkt';
import { describe, it } from 'mocha';
import { NO_ID } from '../../core/commands/command.ts';
import { ParleyError } from '../../core/errors.ts';
import { getMethod } from '../codecs/methods.ts';
import type { Caller } from './caller.ts';
import type { GatewayContext } from './contract.ts';
import { authorizeApplicationToken, authorizeService } from '../roles/authorize.ts';
import { dispatch } from '../dispatch/dispatcher.ts';
import { FEATURES } from './features.ts';
import type { MethodName } from './method-names.ts';
import { METHOD_RULES, METHODS, parseMethod } from './method-table.ts';
import { getInitialPolicy, type PolicyLookup } from '../../core/rules/permissions.ts';
import { BUILT_IN, newApplicationUser } from '../../core/rules/application.ts';

const USER: Caller = {
  ...{ userId: '', user: NO_ID, deviceId: '', device: NO_ID, sessionId: '', session: NO_ID },
  scopes: ['chat'],
  expiresAtMs: Infinity,
};

const CONFINED: Caller = { ...USER, appRole: 'buyer' };
const getPolicy: PolicyLookup = (id) => {
  const policy = getInitialPolicy(id);
  return policy && { ...policy, isConfined: true };
};

function start(method: MethodName, caller: Caller | undefined, features = FEATURES) {
  const request = getMethod(method).input.fromJson(method === 'Users.Search' ? { ids: ['x'] } : {});
  return dispatch(method, request, caller, {
    features,
    shardCount: 0,
    getPolicy,
  } as GatewayContext);
}

function decide(...call: Parameters<typeof start>): string {
  try {
    start(...call);
    return 'allowed';
  } catch (error) {
    if (error instanceof ParleyError) return error.reason;
    throw error;
  }
}

describe('the method table', () => {
  it('takes exactly the methods without side effects for reads', () => {
    for (const method of METHODS) {
      const hasNoEffects =
        getMethod(method).descriptor.idempotency === IdempotencyLevel.NO_SIDE_EFFECTS;
      assert.equal(METHOD_RULES[method].isRead, hasNoEffects, method);
    }
  });

  it('decides who can call each method', () => {
    for (const method of METHODS) {
      const { applications, callers, guests, sendOnlyBots, outage } = METHOD_RULES[method];
      const cases: [Caller | undefined, boolean, string][] = [
        [undefined, callers === 'services', 'TOKEN_INVALID'],
        [USER, callers === 'signed-in', 'SCOPE_REQUIRED'],
        [CONFINED, callers === 'signed-in' && applications !== 'denied', 'SCOPE_REQUIRED'],
        [{ ...USER, scopes: ['guest'] }, guests, 'SCOPE_REQUIRED'],
        [{ ...USER, scopes: ['send', 'bot'] }, sendOnlyBots, 'SCOPE_REQUIRED'],
        [{ ...USER, isInGrace: true }, outage === 'grace', 'TOKEN_EXPIRED'],
      ];
      for (const [caller, isAllowed, reason] of cases)
        assert.equal(
          decide(method, caller),
          isAllowed || callers === 'all' ? 'allowed' : reason,
          method,
        );
    }
  });

  it('denies the users of an application that the node has not loaded', () => {
    const caller = { ...USER, user: newApplicationUser(7, 0) };
    assert.equal(decide('Messages.List', caller), 'BACKEND_UNAVAILABLE');
  });

  it("denies an application's token unless the row allows it", () => {
    const rule = METHOD_RULES['Sessions.Connect'];
    assert.throws(() => authorizeApplicationToken(rule, 7), { reason: 'SCOPE_REQUIRED' });
    authorizeApplicationToken(rule, BUILT_IN);
    authorizeApplicationToken(METHOD_RULES['Server.GetUser'], 7);
  });

  it('disables a method with its own feature and with no other', () => {
    for (const method of METHODS) {
      const { callers, feature } = METHOD_RULES[method];
      const caller = callers === 'signed-in' ? USER : undefined;
      assert.equal(decide(method, caller, [feature]), 'allowed', method);
      if (feature !== 'none') assert.equal(decide(method, caller, []), 'FEATURE_DISABLED', method);
    }
  });

  it('holds only paged responses for a slow client', () => {
    const [paged, other] = (['Keys.GetVault', 'Keys.Get'] as const).map((method) => {
      const routine = start(method, USER);
      routine.next([]);
      return routine.next([{}]).value;
    });
    assert.deepEqual(paged, [{ ask: 'space' }]);
    assert.deepEqual(other, { response: {}, replayed: false });
  });

  it('requires every scope, and accepts `server` only on the server-side API', () => {
    for (const rule of Object.values(METHOD_RULES)) {
      authorizeService(rule, { scopes: rule.scopes, application: 0 });
      for (const scope of rule.scopes) {
        const others = rule.scopes.filter((other) => other !== scope);
        const denied = { reason: 'SCOPE_REQUIRED', message: new RegExp(`the ${scope} scope`) };
        assert.throws(() => authorizeService(rule, { scopes: others, application: 0 }), denied);
        if (rule.name.startsWith('Server.'))
          authorizeService(rule, { scopes: ['server'], application: 0 });
        else
          assert.throws(
            () => authorizeService(rule, { scopes: [...others, 'server'], application: 0 }),
            denied,
          );
      }
    }
  });

  it('exposes only the client API to call frames', () => {
    for (const name of ['Server.GetUser', 'Broker.Read', 'Topics.Subscribe', 'constructor'])
      assert.throws(() => parseMethod(name), { reason: 'PROTOCOL_UNSUPPORTED' });
  });
});
