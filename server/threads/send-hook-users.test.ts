import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newApplicationUser } from '../../core/rules/application.ts';
import { encodeId } from '../../core/ids.ts';
import { SendHookUsers } from './send-hook-users.ts';
import { resolveCaller } from '../../api/methods/caller.ts';

describe('SendHookUsers', () => {
  it('has only the users and current staff of applications with a hook', () => {
    const callers = [7, 8, 0, 0].map((id) =>
      resolveCaller(encodeId('usr', newApplicationUser(id, 1)), []),
    );
    const users = new SendHookUsers('none');
    const list = (): boolean[] => callers.map((caller) => users.has(caller));
    const policy = {
      isConfined: true,
      grants: [],
      staff: [],
      requestsPerMinute: 0,
      hasSendHook: true,
    };
    users.setPolicy(7, policy);
    assert.deepEqual(list(), [true, false, false, false]);
    users.setPolicy(7, { ...policy, staff: [callers[2]?.userId ?? ''] });
    assert.deepEqual(list(), [true, false, true, false]);
    users.setPolicy(7, undefined);
    assert.deepEqual(list(), [false, false, false, false]);
  });

  it("omits the content that the server's hook does not receive", () => {
    const caller = resolveCaller(encodeId('usr', newApplicationUser(0, 1)), []);
    const list = (users: SendHookUsers): boolean[] =>
      ([undefined, 'message', 'edit', 'reaction'] as const).map((kind) => users.has(caller, kind));
    assert.deepEqual(list(new SendHookUsers('messages')), [true, true, true, false]);
    assert.deepEqual(list(new SendHookUsers('all')), [true, true, true, true]);
  });
});
