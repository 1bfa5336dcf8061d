import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NO_ID } from '../../core/commands/command.ts';
import { parseId } from '../../core/ids.ts';
import { ID } from '../../gateways/testing/one-conversation.ts';
import { createCaller } from '../../gateways/testing/scripted-protocol.ts';
import { requireManager } from '../conversations/delegated-access.ts';
import { listInvites } from '../conversations/guest-access.ts';
import type { Address } from '../methods/address.ts';
import type { GatewayContext } from '../methods/contract.ts';

const VIEW = { conversationId: ID, kind: 'group', channel: true, me: { role: 'member' } };

/** Runs a server admin's request to manage a channel's webhooks, and returns the channel operations that it called. */
function manageWebhooks(): string[] {
  const calls: string[] = [];
  const routine = requireManager(ID, createCaller(), 'create-webhook');
  for (let step = routine.next([]); step.done !== true;) {
    const [request] = step.value;
    if (request?.ask === 'channels') calls.push(request.call);
    step = routine.next([request?.ask === 'channels' ? true : VIEW]);
  }
  return calls;
}

describe("a server admin's rights in a channel", () => {
  it('apply to its webhooks, and are audited', () => {
    assert.deepEqual(manageWebhooks(), ['isServerAdmin', 'recordOverride']);
  });
});

describe("a channel's invitation codes", () => {
  const caller = createCaller();

  /** Returns the user that the broker lists the codes for. It returns everyone's codes to NO_ID. */
  function findReader(isServerAdmin: boolean): Uint8Array | undefined {
    const address = { conversation: parseId('cnv', ID, 'id'), conversationId: ID } as Address;
    const routine = listInvites(address, caller, {} as GatewayContext);
    for (let step = routine.next([]); step.done !== true;) {
      const [request] = step.value;
      if (request?.ask === 'query' && request.method === 'Conversations.ListInvites')
        return request.caller.user;
      step = routine.next([request?.ask === 'channels' ? isServerAdmin : VIEW]);
    }
    return undefined;
  }

  it("are listed with an ordinary member's own rights, and in full only for a server admin", () => {
    assert.deepEqual(findReader(false), caller.user);
    assert.deepEqual(findReader(true), NO_ID);
  });
});
