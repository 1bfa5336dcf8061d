/** Tests the format of a single encrypted message, and checks that it can only be decrypted in its original context. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { fromBase64 } from '../media/bytes.ts';
import { Groups } from './group.ts';
import type { Envelope } from '../../../../core/portable/messages/encryption-labels.ts';
import { MessageCipher } from './message-cipher.ts';

const SECRET = new Uint8Array(32).fill(7);
const ENVELOPE: Envelope = {
  conversationId: 'cnv_talk',
  commit: 5,
  senderUserId: 'usr_ana',
  clientMessageId: '86684d63-38a3-4741-bed1-6bfb85331ecc',
};
const HELLO = { message: { text: { body: 'Hello Bob' } } };
const ACCOUNT_KEY = 'cXQOQ5Ytyet4bcGkyUgjCd5rjrsf44PL8vmIyHtbnnQ=';
const SEALED =
  'AbIEYCScKyy0cWb+L1oOX7AaLYRGDAKQk7Q8yXWlrHZY2oEl3h+72m9hQyf8esev4mIup7JcVTszwe7oXorolZ2koHvrSIiIF/TKICOFxiikOJWjwIK/IxMeKzi1MluhG36k0IJ1/D9sj2F2ebPmgeP9ygQ926OkCdxo9H/CM2ouvM9IQgLIRmutySBzwpCod2bJ5XapdIJib+1y8N1Rcka6/TkvwbvV7I92zZRZQxD2ObPIg8WiCpnhANbrQ4jWnTtPT4kJn8LEAsKixibhIJDbqVx66loz10gdtDgH3S0nl9FauJD8yF+M2ocyjnlNizW5U3tL5JxKgYfhG6cl4IqAezVn+b+Rn0PIMR2mzjc5kTtaNmwuwU9GtFX7';

describe('an encrypted message', () => {
  it('decrypts if an earlier version encrypted it', async () => {
    const { suite } = await Groups.open();
    const keys = { secret: SECRET, accountKey: fromBase64(ACCOUNT_KEY) };
    const seal = new MessageCipher(suite.signature);
    assert.deepEqual(await seal.open(fromBase64(SEALED), ENVELOPE, keys), HELLO);
  });

  it('decrypts to the original regardless of its trailing bytes, and reveals its length only in steps of 256 bytes', async () => {
    const groups = await Groups.open();
    const { publicKey: accountKey, privateKey } = await groups.createAccount('usr_ana');
    const seal = new MessageCipher(groups.suite.signature);
    for (const length of [0, 1, 150, 151, 152, 153, 154, 155, 156, 157, 1_000]) {
      const content = { message: { text: { body: 'é'.repeat(length) } } };
      const sealed = await seal.seal(content, ENVELOPE, { secret: SECRET, privateKey });
      assert.equal((sealed.length - 13 - 16) % 256, 0);
      const opened = await seal.open(sealed, ENVELOPE, { secret: SECRET, accountKey });
      assert.deepEqual(opened, content);
    }
  });

  it('fails to decrypt in another place, as another message, under another sender, or after modification', async () => {
    const groups = await Groups.open();
    const ana = await groups.createAccount('usr_ana');
    const bob = await groups.createAccount('usr_bob');
    const seal = new MessageCipher(groups.suite.signature);
    const keys = { secret: SECRET, accountKey: ana.publicKey };
    const own = { secret: SECRET, privateKey: ana.privateKey };
    const sealed = await seal.seal(HELLO, ENVELOPE, own);
    for (const change of [
      { conversationId: 'cnv_crew' },
      { commit: 6 },
      { senderUserId: 'usr_bob' },
      { clientMessageId: '00000000-38a3-4741-bed1-6bfb85331ecc' },
    ])
      await assert.rejects(seal.open(sealed, { ...ENVELOPE, ...change }, keys), {
        name: 'OperationError',
      });
    // Bob is also a member and has the group secret.
    const forged = await seal.seal(HELLO, ENVELOPE, { ...own, privateKey: bob.privateKey });
    await assert.rejects(seal.open(forged, ENVELOPE, keys), /invalid signature/);
    sealed[40] = (sealed[40] ?? 0) ^ 1;
    await assert.rejects(seal.open(sealed, ENVELOPE, keys), { name: 'OperationError' });
  });
});
