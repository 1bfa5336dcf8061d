import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError, type Reason } from '../../core/errors.ts';
import { encodeId, groupConversationRaw, newId, newRawId } from '../../core/ids.ts';
import { getInitialPolicy } from '../../core/rules/permissions.ts';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { encodeContent } from '../codecs/request-codecs.ts';
import { prepareSend } from '../messages/send.ts';
import { PolicyCache } from '../methods/policy-cache.ts';
import type { SpamContext } from '../spam/outreach.ts';
import { applySendLimits } from './send-limits.ts';
import { resolveCaller } from '../methods/caller.ts';

const CHANNEL = encodeId('cnv', groupConversationRaw(newRawId(1), newRawId(1)));
const PEER = newId('usr', 1);
const MENTION = [{ type: 'mention', userId: PEER, length: 2 }];

class SendFixture {
  caller = resolveCaller(newId('usr', 1), []);
  ledgerError: Reason | undefined;
  context: SpamContext = {
    limits: { spamProtection: 'on', channelCreators: 'everyone', channelMentions: 'established' },
    getPolicy: getInitialPolicy,
    policyCache: new PolicyCache(),
  };

  /** Sends to a conversation that exists, and returns the kinds of lookups that the limits needed. */
  send(to: string, entities: readonly object[] = []): string[] {
    const body = getCodec(ContentSchema).fromJson({ message: { text: { body: 'Hi', entities } } });
    const request = { to, body, outboxId: '', clientSeq: 0, after: 0, clientMessageId: '' };
    const newUuid = (): Uint8Array => newRawId(1);
    const send = prepareSend(request, this.caller, {
      encodeContent,
      newUuid,
      hashPayload: newUuid,
      features: [],
    });
    const routine = applySendLimits(send, this.caller, this.context);
    const lookups: string[] = [];
    for (let step = routine.next([]); step.done !== true;) {
      const ask = step.value[0]?.ask ?? '';
      lookups.push(ask);
      if (ask === 'query') step = routine.next([{ channel: true, memberCount: 300, open: [] }]);
      else if (this.ledgerError === undefined) step = routine.next(['established']);
      else step = routine.throw(new ParleyError(this.ledgerError, 'failed'));
    }
    return lookups;
  }
}

describe('the limits on a send', () => {
  it('need no lookup for plain messages, except one store query per DM', () => {
    const fixture = new SendFixture();
    assert.deepEqual(fixture.send(CHANNEL), []);
    assert.deepEqual(fixture.send(`direct:${PEER}`), ['query']);
    assert.deepEqual(fixture.send(`direct:${PEER}`), []);
  });

  for (const entities of [MENTION, [{ type: 'mention_all', length: 2 }]]) {
    it(`call the database once for a repeated ${entities[0]?.type}`, () => {
      const fixture = new SendFixture();
      assert.ok(fixture.send(CHANNEL, entities).includes('outreach'));
      assert.deepEqual(fixture.send(CHANNEL, entities), ['query']);
    });

    it(`allow a ${entities[0]?.type} during a database outage, but not during overload`, () => {
      const fixture = new SendFixture();
      fixture.ledgerError = 'BACKEND_UNAVAILABLE';
      fixture.send(CHANNEL, entities);
      fixture.ledgerError = 'OVERLOADED';
      assert.throws(() => fixture.send(CHANNEL, entities), { reason: 'OVERLOADED' });
    });
  }

  it('do not apply to a confined user', () => {
    const fixture = new SendFixture();
    fixture.caller = { ...fixture.caller, appRole: 'user' };
    const policy = {
      isConfined: true,
      grants: [],
      staff: [],
      requestsPerMinute: 0,
      hasSendHook: false,
    };
    fixture.context = { ...fixture.context, getPolicy: () => policy };
    assert.deepEqual(fixture.send(CHANNEL, MENTION), []);
  });
});
