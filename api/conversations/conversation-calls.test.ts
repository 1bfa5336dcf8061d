import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { describe, it } from 'mocha';
import { decodeCommand } from '../../core/commands/command-codec.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, newRawId } from '../../core/ids.ts';
import { ID } from '../../gateways/testing/one-conversation.ts';
import { createCaller, ScriptedProtocol } from '../../gateways/testing/scripted-protocol.ts';
import { createGroup } from './conversation-calls.ts';
import { MEMBERS_UNCHECKED_MAX } from '../validation/limits.ts';
import { getInitialPolicy } from '../../core/rules/permissions.ts';
import { DEFAULT_LIMITS } from '../../gateways/testing/default-limits.ts';
import { PolicyCache } from '../methods/policy-cache.ts';

function createUserIds(count: number): string[] {
  return Array.from({ length: count }, () => encodeId('usr', newRawId(30)));
}

/** Returns the calls that add `count` members to a group. */
function createAddCalls(count: number): { method: string; request: object }[] {
  const users = createUserIds(count);
  return [
    {
      method: 'Conversations.Create',
      request: { requestId: randomUUID(), name: 'crew', members: users },
    },
    { method: 'Conversations.AddMembers', request: { conversationId: ID, userIds: users } },
  ];
}

/** Returns the request that the call is waiting on. */
function getPendingRequest(script: ScriptedProtocol): string {
  const [request] = script.running[0]?.asks ?? [];
  return request?.ask === 'query' ? request.method : (request?.ask ?? '');
}

describe('many members in one call', () => {
  it('are looked up after the store confirms that there is room', () => {
    for (const call of createAddCalls(MEMBERS_UNCHECKED_MAX + 1)) {
      const script = new ScriptedProtocol().connect();
      script.request({ call });
      assert.equal(getPendingRequest(script), 'Link.Fits');
      script.running[0]?.respond({});
      assert.equal(getPendingRequest(script), 'unknown-users');
      script.running[0]?.respond([]);
      assert.equal(getPendingRequest(script), 'blocked');
      script.running[0]?.respond([]);
      if (call.method === 'Conversations.AddMembers') {
        assert.equal(getPendingRequest(script), 'Conversations.Get');
        script.running[0]?.respond({ encryption: 'none' });
      }
      const [request] = script.running[0]?.asks ?? [];
      assert.ok(request?.ask === 'command');
      const command = decodeCommand(request.bytes);
      const users = 'users' in command ? command.users : 'members' in command && command.members;
      assert.equal(users && users.length, MEMBERS_UNCHECKED_MAX + 1);
    }
  });

  it('are rejected without any lookup if there are too many', () => {
    for (const call of createAddCalls(9_999)) {
      const script = new ScriptedProtocol().connect();
      script.request({ call });
      assert.equal(getPendingRequest(script), 'Link.Fits');
      script.running[0]?.reject(new ParleyError('GROUP_FULL', 'full', { membersMax: 500 }));
      assert.deepEqual(script.running, []);
      const { error } = script.findReply(script.lastId) ?? {};
      assert.ok(error !== undefined && !(error instanceof Uint8Array));
      assert.equal(error.reason, 'GROUP_FULL');
    }
  });

  it('cannot be used to bypass a block', () => {
    for (const call of createAddCalls(1)) {
      const script = new ScriptedProtocol().connect();
      script.request({ call });
      script.running[0]?.respond([]);
      assert.equal(getPendingRequest(script), 'blocked');
      script.running[0]?.respond([Uint8Array.from({ length: 16 }, () => 1)]);
      const { error } = script.findReply(script.lastId) ?? {};
      assert.ok(error !== undefined && !(error instanceof Uint8Array));
      assert.equal(error.reason, 'BLOCKED');
    }
  });

  it('are looked up immediately if there are only a few, since the log validates them anyway', () => {
    for (const call of createAddCalls(MEMBERS_UNCHECKED_MAX)) {
      const script = new ScriptedProtocol().connect();
      script.request({ call });
      assert.equal(getPendingRequest(script), 'unknown-users');
    }
  });
});

describe('an encrypted group', () => {
  const getReason = (script: ScriptedProtocol): string | undefined => {
    const { error } = script.findReply(script.lastId) ?? {};
    return error instanceof Uint8Array ? 'bytes' : error?.reason;
  };
  const getQueriedUsers = (script: ScriptedProtocol): readonly string[] => {
    const [request] = script.running[0]?.asks ?? [];
    assert.ok(request?.ask === 'identity' && request.method === 'Keys.Get');
    return (request.request as { readonly userIds: readonly string[] }).userIds;
  };
  const create = (name = ''): ScriptedProtocol => {
    const script = new ScriptedProtocol().connect();
    const request = { requestId: randomUUID(), name, encryption: 'mls', members: createUserIds(1) };
    script.request({ call: { method: 'Conversations.Create', request } });
    return script;
  };

  it('is created without a name, and with only human members', () => {
    assert.equal(getReason(create('crew')), 'ENCRYPTION_MISMATCH');
    const script = create();
    for (const expected of ['unknown-users', 'blocked']) {
      assert.equal(getPendingRequest(script), expected);
      script.running[0]?.respond([]);
    }
    assert.equal(getPendingRequest(script), 'identity');
    script.running[0]?.respond({ users: [{ kind: 'person' }, { kind: 'person' }] });
    script.running[0]?.respond({ accounts: getQueriedUsers(script).map((userId) => ({ userId })) });
    const [request] = script.running[0]?.asks ?? [];
    const command = request?.ask === 'command' ? decodeCommand(request.bytes) : undefined;
    assert.equal(command !== undefined && 'isSealed' in command && command.isSealed, true);
  });

  it('is rejected if the server does not offer encryption', () => {
    const request = { requestId: randomUUID(), name: '', encryption: 'mls', members: [] };
    const unset = { settings: undefined, channel: false, topic: '', messageTimerMs: 0 };
    const call = createGroup({ ...request, ...unset }, createCaller(), {
      features: [],
      limits: DEFAULT_LIMITS,
      getPolicy: getInitialPolicy,
      policyCache: new PolicyCache(),
    });
    assert.throws(() => call.next(), { reason: 'FEATURE_DISABLED' });
  });

  it('rejects users without keys, who would make it impossible to send there', () => {
    const script = create();
    for (const answer of [[], [], { users: [] }]) script.running[0]?.respond(answer);
    const [own = ''] = getQueriedUsers(script);
    script.running[0]?.respond({ accounts: [{ userId: own }] });
    assert.equal(getReason(script), 'KEYS_EXHAUSTED');
  });

  it('rejects guests, and bots without keys', () => {
    const guests = { users: [{ kind: 'person' }, { kind: 'guest', userId: 'usr_x' }] };
    const bots = { users: [{ kind: 'person' }, { kind: 'bot', userId: 'usr_x' }] };
    const script = create();
    for (const answer of [[], [], guests]) script.running[0]?.respond(answer);
    assert.equal(getReason(script), 'ENCRYPTION_MISMATCH');
    const request = { conversationId: ID, userIds: createUserIds(1) };
    script.request({ call: { method: 'Conversations.AddMembers', request } });
    for (const answer of [[], [], { encryption: 'mls' }, bots, { accounts: [] }])
      script.running[0]?.respond(answer);
    assert.equal(getReason(script), 'ENCRYPTION_MISMATCH');
  });
});
