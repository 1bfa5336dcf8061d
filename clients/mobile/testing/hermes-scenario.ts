/** Runs in Hermes, and prints what it observed as JSON. */
import './hermes-globals.ts';
import { hashBytes } from '../../sdk/src/media/bytes.ts';
import { createFileKey, FileCipher } from '../../sdk/src/media/file-cipher.ts';
import {
  ANA,
  BO,
  ClientFixture,
  getTexts,
  messages,
  textContent,
} from '../../sdk/test/client-fixture.ts';

declare const print: (text: string) => void;
declare const HermesInternal: { getRuntimeProperties(): Record<string, unknown> };

async function chatAcrossRestart(): Promise<object> {
  const fixture = new ClientFixture();
  const ana = await fixture.startDevice(ANA, { deviceId: 'phone' });
  const bo = await fixture.startDevice(BO);
  const { key } = ana.client.direct(BO).send(textContent('Grüße 👋'));
  const received = bo.client.direct(ANA).timeline();
  ana.client.direct(BO).timeline();
  await fixture.advance(500);

  fixture.server.isUp = false;
  fixture.server.cut();
  ana.client.direct(BO).send(textContent('offline'), { replyTo: key });
  bo.client.direct(ANA).react(key, '👍', true);
  await fixture.advance(500);
  const whileOffline = getTexts(received);
  await ana.client.stop();

  fixture.server.isUp = true;
  const { client } = await fixture.startDevice(ANA, { deviceId: 'phone', store: ana.store });
  const sent = client.direct(BO).timeline();
  bo.host.emitSignal('online');
  await fixture.advance(5000);
  bo.client.direct(ANA).markRead(received.get().head);
  await fixture.advance(1000);
  const list = client.conversations({ filter: 'all', text: 'bo' });
  return {
    whileOffline,
    received: getTexts(received),
    quote: messages(received)[1]?.quote?.text,
    reaction: messages(sent)[0]?.reactions[0]?.emoji,
    states: messages(sent).map(({ state }) => state?.get().is),
    list: list.get().rows.map(({ name }) => name),
  };
}

async function encryptFile(): Promise<object> {
  const key = createFileKey((count) => crypto.getRandomValues(new Uint8Array(count)));
  const cipher = await FileCipher.of(key);
  const file = new Blob([
    'xa',
    new Blob([Uint8Array.of(98).buffer]),
    Uint8Array.of(0, 99).subarray(1),
  ]).slice(1);
  const decrypted = await cipher.open(await cipher.seal(file, 0), 0, true);
  return {
    decrypted: String.fromCharCode(...decrypted),
    sha256: [...(await hashBytes(decrypted))],
  };
}

Promise.all([chatAcrossRestart(), encryptFile()]).then(
  ([chat, file]) =>
    print(
      JSON.stringify({
        version: HermesInternal.getRuntimeProperties()['OSS Release Version'],
        ...chat,
        ...file,
      }),
    ),
  (error: Error) => print(JSON.stringify({ error: error.stack })),
);
