import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import {
  ANA,
  BO,
  ClientFixture,
  CY,
  type TestDevice,
  textContent,
} from '../../test/client-fixture.ts';
import type { FakeConversation } from '../../test/fake-conversation.ts';
import { holdResponse } from '../../test/hold-response.ts';
import type { ServerFrame } from '../protocol/contract.ts';
import { applyMatches } from './member-lookups.ts';

const METHOD = 'Conversations.ResolveMentions';
const REQUEST_ID = '1b4e28ba-2fa1-41d2-883f-0016d3cca427';
const LOOKUP = { type: 'member_lookup', offset: 0, length: 1 };
const GUESS = { type: 'mention', offset: 0, length: 3, userId: CY };
const TEXT = { body: '@Bo Lind?', entities: [GUESS, LOOKUP] };
const RESOLVED = [[{ type: 'mention', offset: 0, length: 8, userId: BO }], 'next'];

describe('a message with a member lookup', () => {
  let fixture: ClientFixture;
  let group: FakeConversation;
  let device: TestDevice;
  let response: ServerFrame;
  let lookups: number;

  beforeEach(async () => {
    fixture = new ClientFixture();
    group = fixture.server.group(ANA, REQUEST_ID, { name: 'Town', members: [BO] });
    response = { result: { mentions: [{ userId: BO, length: 7 }] } };
    lookups = 0;
    fixture.server.onRequest = ({ id = 0, call }) =>
      call?.method === METHOD && ++lookups ? { id, ...response } : undefined;
    device = await fixture.startDevice(ANA, { deviceId: 'dev_ana' });
  });

  async function sendTwo({ id } = group): Promise<void> {
    device.client.conversation(id).send({ text: TEXT });
    device.client.conversation(id).send(textContent('next'));
    await fixture.advance(200);
  }

  function goOffline(): void {
    fixture.server.isUp = false;
    for (const connection of [...fixture.server.connections]) connection.disconnect();
  }

  const listSent = ({ rows } = group): unknown[] =>
    rows.flatMap(({ body }) => body?.message?.text ?? []).map((text) => text.entities ?? text.body);

  it('holds back later messages, but only in its conversation', async () => {
    const release = holdResponse(fixture.server, METHOD);
    device.client.direct(BO).send(textContent('elsewhere'));
    await sendTwo();
    assert.deepEqual([listSent(), listSent(fixture.server.direct(ANA, BO))], [[], ['elsewhere']]);
    release();
    await fixture.advance(200);
    assert.deepEqual(listSent(), RESOLVED);
  });

  it('is resolved after a restart if it was written offline', async () => {
    goOffline();
    await sendTwo();
    device.crash();
    fixture.server.isUp = true;
    await fixture.startDevice(ANA, { store: device.store, deviceId: 'dev_ana' });
    assert.deepEqual(listSent(), RESOLVED);
  });

  it('repeats a lookup that a long disconnect interrupted', async () => {
    holdResponse(fixture.server, METHOD);
    await sendTwo();
    goOffline();
    await fixture.advance(6_000);
    fixture.server.isUp = true;
    await fixture.advance(20_000);
    assert.deepEqual(listSent(), RESOLVED);
  });

  for (const reason of ['SCOPE_REQUIRED', 'BACKEND_UNAVAILABLE'])
    it(`is sent with the device's guess after ${reason}`, async () => {
      response = { error: { reason } };
      await sendTwo();
      await fixture.advance(5_000);
      assert.deepEqual(listSent(), [[GUESS], 'next']);
    });

  it('reveals no text of an encrypted conversation', async () => {
    const options = { name: '', members: [ANA], encryption: 'mls' } as const;
    const encrypted = fixture.server.group(BO, REQUEST_ID, options);
    device = await fixture.startDevice(ANA);
    await sendTwo(encrypted);
    assert.equal(lookups, 0);
  });

  it('drops a guess if several members have the name', () => {
    assert.deepEqual(applyMatches(TEXT, [{ length: 2 }]).entities, []);
  });
});
