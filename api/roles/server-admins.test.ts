import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { ID } from '../../gateways/testing/one-conversation.ts';
import { createCaller } from '../../gateways/testing/scripted-protocol.ts';
import { requireManager } from '../conversations/delegated-access.ts';

const VIEW = { conversationId: ID, kind: 'group', channel: true, me: { role: 'member' } };

/** Runs a server admin's request to manage a channel's webhooks, and returns the channel operations that it called. */
function manageWebhooks(levelError?: ParleyError): string[] {
  const calls: string[] = [];
  const routine = requireManager(ID, createCaller(), 'create-webhook');
  for (let step = routine.next([]); step.done !== true; ) {
    const [request] = step.value;
    const isLevel = request?.ask === 'query' && request.method === 'Link.Level';
    if (request?.ask === 'channels') calls.push(request.call);
    step =
      isLevel && levelError
        ? routine.throw(levelError)
        : routine.next([request?.ask === 'channels' ? true : VIEW]);
  }
  return calls;
}

describe("a server admin's rights in a channel", () => {
  it('apply once the upgrade has finished', () => {
    assert.deepEqual(manageWebhooks(), ['isServerAdmin', 'recordOverride']);
  });

  it('do not apply while an older node may be running', () => {
    for (const reason of ['FEATURE_DISABLED', 'PROTOCOL_UNSUPPORTED'] as const)
      assert.throws(() => manageWebhooks(new ParleyError(reason, 'not upgraded')), {
        reason: 'ROLE_REQUIRED',
      });
  });
});
