import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { decodeCommand } from '../../../core/commands/command-codec.ts';
import { ParleyError } from '../../../core/errors.ts';
import { encodeId, newRawId, directConversationRaw } from '../../../core/ids.ts';
import { newConversationRaw } from '../../testing/new-conversation.ts';
import { ScriptedProtocol } from '../../testing/scripted-protocol.ts';
import { CONVERSATION, ID, buildSendFrame } from '../../testing/one-conversation.ts';

function getPendingRequest({ running }: ScriptedProtocol): string | undefined {
  return running[0]?.asks[0]?.ask;
}

describe('client protocol: sends', () => {
  it('turns a send into a command with the fields that apply needs, and replies with its commit', () => {
    const script = new ScriptedProtocol().connect();
    const peer = newRawId(20);
    const user = encodeId('usr', peer);
    const text = {
      body: 'hi @you',
      entities: [{ type: 'mention', offset: 3, length: 4, userId: user }],
    };
    script.frame({ id: 7, ...buildSendFrame(1, { body: { message: { text, silent: true } } }) });
    assert.equal(getPendingRequest(script), 'blockers');
    script.running[0]?.respond([]);
    const effect = script.effects.find((one) => one.is === 'send');
    assert.ok(effect?.is === 'send');
    const command = decodeCommand(effect.command);
    assert.ok('clientSeq' in command);
    assert.deepEqual(Buffer.from(command.key), Buffer.from(CONVERSATION));
    assert.deepEqual(Buffer.from(command.mentions), Buffer.from(peer));
    assert.deepEqual([command.clientSeq, command.after, command.flags], [1, 0, 1 | 2 | 16]);
    script.commit({ sequence: 44 });
    const commit = script.take('commit');
    assert.deepEqual([commit.id, commit.commit.sequence], [7, 44]);
  });
  it("notifies the sender of a change made by the operator's rules before later sends proceed", () => {
    const script = new ScriptedProtocol({}, undefined, true).connect();
    script.request(buildSendFrame(1));
    script.request(buildSendFrame(2));
    script.running[0]?.respond({ is: 'change', text: 'better' });
    assert.equal(script.count('send'), 1);
    script.commit({ sequence: 7 });
    assert.equal(getPendingRequest(script), 'query');
    script.running[0]?.respond({ messages: [{ editTimeMs: 0 }] });
    assert.equal(getPendingRequest(script), 'command');
    script.running[0]?.respond({ sequence: 8, timeMs: 1, queued: 0, replayed: false });
    assert.equal(getPendingRequest(script), 'moderate');
  });
  it("preserves the sender's later edits when a send changed by the rules is retried", () => {
    const script = new ScriptedProtocol({}, undefined, true).connect();
    script.request(buildSendFrame(1));
    script.running[0]?.respond({ is: 'change', text: 'better' });
    script.commit({ sequence: 7, replayed: true });
    assert.equal(getPendingRequest(script), 'query');
    script.running[0]?.respond({ messages: [{ editTimeMs: 5 }] });
    assert.equal(script.running.length, 0);
  });
  it('rejects the 33rd send per conversation or the 257th overall with IN_FLIGHT_EXCEEDED until replies free up slots', () => {
    const script = new ScriptedProtocol().connect();
    for (let i = 1; i <= 32; i++) assert.equal(script.request(buildSendFrame(i)), undefined);
    const refused = script.request(buildSendFrame(33));
    assert.ok(refused?.error !== undefined && !(refused.error instanceof Uint8Array));
    assert.equal(refused.error.reason, 'IN_FLIGHT_EXCEEDED');
    assert.equal(
      script.request(buildSendFrame(1, { to: encodeId('cnv', newConversationRaw()) })),
      undefined,
    );
    script.commit({});
    assert.equal(script.request(buildSendFrame(33)), undefined);
    const calls = new ScriptedProtocol().connect();
    const call = { call: { method: 'Conversations.Get', request: { conversationId: ID } } };
    for (let i = 0; i < 256; i++) assert.equal(calls.request(call), undefined);
    const late = calls.request(call);
    assert.ok(late?.error !== undefined && !(late.error instanceof Uint8Array));
    assert.equal(late.error.reason, 'IN_FLIGHT_EXCEEDED');
    calls.running[0]?.respond(new Uint8Array(0));
    assert.equal(calls.request(call), undefined);
  });
  it('checks that the user exists on the first send to a direct conversation, and queues later sends in order', () => {
    const script = new ScriptedProtocol().connect();
    const peer = newRawId(21);
    const to = `direct:${encodeId('usr', peer)}`;
    script.request(buildSendFrame(1, { to }));
    script.request(buildSendFrame(2, { to }));
    script.request(
      buildSendFrame(3, { to: encodeId('cnv', directConversationRaw(script.caller.user, peer)) }),
    );
    assert.equal(script.count('send'), 0);
    script.resolveUsers([]);
    const sends = script.effects.flatMap((one) =>
      one.is === 'send' ? [decodeCommand(one.command)] : [],
    );
    assert.deepEqual(
      sends.map((one) => 'clientSeq' in one && one.clientSeq),
      [1, 2, 3],
    );
    assert.deepEqual(
      sends.map((one) => 'flags' in one && (one.flags & 64) !== 0),
      [true, true, false],
    );
  });
  it('attaches USER_UNKNOWN as a veto to a send to an unknown user, so that a retry still gets its reply', () => {
    const script = new ScriptedProtocol().connect();
    const peer = newRawId(22);
    script.request(buildSendFrame(1, { to: `direct:${encodeId('usr', peer)}` }));
    script.resolveUsers([peer]);
    const effect = script.take('send');
    const command = decodeCommand(effect.command);
    assert.ok('flags' in command && (command.flags & 256) !== 0);
    assert.equal(Buffer.from(command.body).toString(), 'USER_UNKNOWN');
    effect.done({ sequence: 4, timeMs: 1, queued: 0, replayed: true }, script.nowMs);
    assert.equal(
      script.run((protocol) => protocol.isLive),
      true,
    );
  });
  it('attaches the veto to queued sends to an unknown user too, unless they specified the conversation', () => {
    const script = new ScriptedProtocol().connect();
    const peer = newRawId(22);
    const to = `direct:${encodeId('usr', peer)}`;
    script.request(buildSendFrame(1, { to }));
    script.request(buildSendFrame(2, { to }));
    script.request(
      buildSendFrame(3, { to: encodeId('cnv', directConversationRaw(script.caller.user, peer)) }),
    );
    script.resolveUsers([peer]);
    const vetoed = script.effects.flatMap((one) => {
      const command = one.is === 'send' ? decodeCommand(one.command) : undefined;
      return command !== undefined && 'flags' in command ? [(command.flags & 256) !== 0] : [];
    });
    assert.deepEqual(vetoed, [true, true, false]);
  });
  it('forwards a key change in an encrypted conversation only after verifying that it is an MLS commit', () => {
    const sealed = { scheme: 'parley.mls', version: 1, mlsEpoch: 7, ciphertext: 'AAAA' };
    const commit = { sealed: { ...sealed, kind: 'commit', welcome: 'AAAA' } };
    const reasonFor = (...forms: readonly string[]): string | undefined => {
      const script = new ScriptedProtocol().connect();
      script.request(buildSendFrame(1, { body: commit }));
      script.request(buildSendFrame(2, { body: { sealed } }));
      assert.deepEqual([getPendingRequest(script), script.count('send')], ['mls-forms', 0]);
      script.running[0]?.respond(forms);
      const { error } = script.findReply(script.lastId - 1) ?? {};
      assert.equal(script.count('send'), error === undefined ? 2 : 1);
      if (error === undefined) return undefined;
      assert.ok(!(error instanceof Uint8Array) && !(error.metadata instanceof Uint8Array));
      return error.metadata?.['field'];
    };
    assert.equal(reasonFor('commit', 'welcome'), undefined);
    assert.equal(reasonFor('welcome', 'welcome'), undefined);
    assert.equal(reasonFor('other', 'welcome'), 'body.sealed.ciphertext');
    assert.equal(reasonFor('commit', 'commit'), 'body.sealed.welcome');
  });
  it('limits in-flight pages to eight, because each is buffered for the client, and starts later ones in order', () => {
    const script = new ScriptedProtocol().connect();
    const call = { call: { method: 'Messages.List', request: { conversationId: ID } } };
    for (let i = 0; i < 11; i++) script.request(call);
    assert.equal(script.running.length, 8);
    script.running[0]?.reject(new ParleyError('OVERLOADED', 'too much'));
    assert.equal(script.running.length, 8);
    for (let left = 10; left > 0; left--) {
      const answered: number = script.running.length;
      script.running[0]?.respond(new Uint8Array(0));
      assert.equal(script.running.at(-1)?.asks[0]?.ask, 'space');
      script.running.unshift(...script.running.splice(-1));
      script.running[0]?.respond(undefined);
      assert.equal(script.running.length, left > 8 ? answered : answered - 1);
    }
    assert.equal(script.running.length, 0);
    assert.equal(
      script.request({ call: { ...call.call, method: 'Messages.ListRows' } }),
      undefined,
    );
    assert.equal(script.running.length, 1);
  });
  it('rejects a send or call without an ID, and writes no reply after the connection closes', () => {
    const script = new ScriptedProtocol().connect();
    script.frame(buildSendFrame(1));
    const { error } = script.frames.at(-1) ?? {};
    assert.ok(error !== undefined && !(error instanceof Uint8Array));
    assert.equal(error.reason, 'BAD_FIELD');
    script.request(buildSendFrame(1));
    script.run((protocol) => protocol.close('REPLACED'));
    const before = script.effects.length;
    script.commit({});
    assert.equal(script.effects.length, before - 1);
    assert.equal(script.closed, 4505);
  });
  it('reports an internal failure as INVARIANT without leaking details', () => {
    const script = new ScriptedProtocol().connect();
    const reply = script.request({
      call: { method: 'Conversations.Get', request: { conversationId: ID } },
    });
    assert.equal(reply, undefined);
    script.running[0]?.reject(new ParleyError('INVARIANT', 'internal server error'));
    const { error } = script.findReply(script.lastId) ?? {};
    assert.ok(error !== undefined && !(error instanceof Uint8Array));
    assert.deepEqual([error.code, error.reason], ['internal', 'INVARIANT']);
  });
});
