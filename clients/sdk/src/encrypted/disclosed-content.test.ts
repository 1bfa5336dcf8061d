import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { DeviceStore } from '../e2ee/device-store.ts';
import type { E2eeClient } from '../e2ee/e2ee-interface.ts';
import { MessageCipher } from '../e2ee/message-cipher.ts';
import { Groups } from '../e2ee/group.ts';
import { randomBytes } from '../e2ee/suite.ts';
import { fromBase64, toBase64 } from '../media/bytes.ts';
import type { Message } from '../protocol/contract.ts';
import { ANA, BO } from '../../test/client-fixture.ts';
import { getDisclosedContent } from './disclosed-content.ts';

const ID = 'cnv_a';
const KEY = '00000000-0000-4000-8000-000000000000';

describe('a reported message', () => {
  it('is disclosed as its sender encrypted and signed it, without revealing the secret', async () => {
    const groups = await Groups.open();
    const { privateKey } = await groups.createAccount(BO);
    const seal = new MessageCipher(groups.suite.signature);
    const secret = randomBytes(32);
    const body = { message: { text: { body: 'I will find you' } } };
    const envelope = { conversationId: ID, commit: 2, senderUserId: BO, clientMessageId: KEY };
    const ciphertext = toBase64(await seal.seal(body, envelope, { secret, privateKey }));
    const sealed = { kind: 'app', mlsEpoch: 2, ciphertext } as const;
    const row: Message = {
      ...{ sequence: 3, senderUserId: BO, clientMessageId: KEY },
      content: { sealed },
    };
    const kept: { key: readonly (string | number)[]; value: unknown }[] = [];
    const client = {
      me: () => ANA,
      row: async () => row,
      read: async () => kept,
      write: async (puts: typeof kept) => void kept.push(...puts),
    } as unknown as E2eeClient;
    assert.equal(
      await getDisclosedContent(client, ID, { sequence: 3, row: 3 }),
      undefined,
      'no key',
    );
    const ring = { secrets: [[2, toBase64(secret)]], people: [], ends: [], made: [] };
    await new DeviceStore(client).write([['ring', ID], { ring }]);
    const shown = await getDisclosedContent(client, ID, { sequence: 3, row: 3 });
    const written = new TextDecoder().decode(fromBase64(shown?.content ?? ''));
    assert.deepEqual(JSON.parse(written), body);
    assert.equal(fromBase64(shown?.signature ?? '').length, 64);
    assert.ok(!JSON.stringify(shown).includes(toBase64(secret)));
  });
});
