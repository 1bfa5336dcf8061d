import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, it } from 'mocha';
import { BUILT_IN, newApplicationUser } from '../../../core/rules/application.ts';
import { text } from '../../../core/bytes.ts';
import { SendView } from '../../../core/commands/command.ts';
import { isReason, ParleyError } from '../../../core/errors.ts';
import { encodeId, newRawId } from '../../../core/ids.ts';
import { deriveKeyedGroup, SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import { getCodec } from '../../../proto/codec.ts';
import { ContentSchema, TextMessageSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import { sendItem } from './item-sender.ts';
import type { Claim } from './schedule-table.ts';
import { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

type SenderDependencies = Parameters<typeof sendItem>[1];

describe('a scheduled message that violates a newer content rule', () => {
  it('is proposed as a veto and reported, instead of being retried forever', async () => {
    const claim = {
      userId: SYSTEM_USER_ID,
      conversationId: encodeId('cnv', deriveKeyedGroup('crew')),
      message: getCodec(TextMessageSchema).fromJson({
        text: { body: 'Lunch?\n1️⃣ Salad\n2️⃣ Soup' },
        poll: { question: 'Lunch?', options: ['Soup', 'Salad'] },
      }),
      ...{ peerId: '', clientSeq: 1, isFirstAttempt: true },
    };
    const deps = {
      clock: { nowMs: () => 0, monotonicMs: () => 0 },
      context: {
        encodeContent: (content: object) => getCodec(ContentSchema).encode(content),
        hashPayload: () => randomBytes(16),
        features: ['scheduling'],
      },
      broker: new BrokerClient({
        command(bytes: Uint8Array, done: (error: ParleyError) => void): void {
          const veto = text(new SendView(bytes).body);
          done(isReason(veto) ? new ParleyError(veto, 'vetoed') : assert.fail());
        },
      } as never),
    };
    const rejection = await sendItem(
      claim as unknown as Claim,
      deps as unknown as SenderDependencies,
    );
    assert.match(rejection?.message ?? '', /the option with that number/);
  });
});

describe('a scheduled message from the workspace to an application’s user', () => {
  const userId = encodeId('usr', newRawId(1));
  const peerId = encodeId('usr', newApplicationUser(BUILT_IN, 1));

  /** Returns the reason for the rejection, if any. */
  async function send(now: { staff: string[]; hasDirect: boolean }): Promise<string | undefined> {
    const message = getCodec(TextMessageSchema).fromJson({ text: { body: 'hello' } });
    const conversationId = encodeId('cnv', deriveKeyedGroup('unused'));
    const claim = { userId, peerId, conversationId, message, clientSeq: 1, isFirstAttempt: true };
    const deps = {
      limits: { spamProtection: 'off', channelMentions: 'everyone' },
      clock: { nowMs: () => 0, monotonicMs: () => 0 },
      context: {
        encodeContent: (content: object) => getCodec(ContentSchema).encode(content),
        hashPayload: () => randomBytes(16),
        features: ['scheduling'],
      },
      policyCache: { directs: new Map() },
      getPolicy: () => ({ isConfined: true, grants: [], staff: now.staff }),
      identity: {
        findAppRoles: async () => [],
        findAppUsers: async () => [peerId],
        findUnknownUsers: async () => [],
      },
      sendHook: { moderate: async () => ({ is: 'allow' }) },
      broker: new BrokerClient({
        query(_query: object, _bytes: Uint8Array, done: (outcome: object) => void): void {
          const unknown = new ParleyError('CONVERSATION_UNKNOWN', 'conversation not found');
          done(now.hasDirect ? { bytes: new Uint8Array(0) } : unknown);
        },
        command(bytes: Uint8Array, done: (outcome: object) => void): void {
          const veto = text(new SendView(bytes).body);
          done(isReason(veto) ? new ParleyError(veto, 'vetoed') : {});
        },
      } as never),
    };
    return (await sendItem(claim as unknown as Claim, deps as unknown as SenderDependencies))
      ?.reason;
  }

  it('creates their DM only if the author is still admitted as staff', async () => {
    assert.equal(await send({ staff: [userId], hasDirect: false }), undefined);
    assert.equal(await send({ staff: [], hasDirect: true }), undefined);
    assert.equal(await send({ staff: [], hasDirect: false }), 'USER_UNKNOWN');
  });
});
