/** Runs in Hermes, and prints what it observed as JSON. */
import { createFileKey } from '@parley/sdk/portable/media/encrypted-file';
import './hermes-globals.ts';
import { findLinkEnd } from '../../../core/portable/markup/links.ts';
import { hashBytes } from '../../sdk/src/media/bytes.ts';
import { FileCipher } from '../../sdk/src/media/file-cipher.ts';
import { TokenAccount } from '../../sdk/src/react-native.ts';
import { formatPreview } from '../../sdk/src/streaming.ts';
import {
  ANA,
  BO,
  ClientFixture,
  getTexts,
  messages,
  textContent,
} from '../../sdk/test/client-fixture.ts';
import { createModules } from './hermes-modules.ts';

declare const print: (text: string) => void;
declare const HermesInternal: { getRuntimeProperties(): Record<string, unknown> };

async function chatAcrossRestart(): Promise<object> {
  const fixture = new ClientFixture();
  const modules = createModules();
  const bo = fixture.createDevice(BO);
  const launchApp = async () => {
    const account = new TokenAccount({
      url: 'http://fake',
      modules,
      files: true,
      host: bo.host,
      transports: [fixture.server.createTransport(ANA, 'phone')],
      async tokenProvider() {
        if (!fixture.server.isUp) throw new Error('offline');
        return { accessToken: `token ${ANA}`, userId: ANA, deviceId: 'phone', expiresInMs: 60_000 };
      },
    });
    account.setUser('ana');
    await fixture.advance(500);
    const { session, error = new Error('the client did not start') } = account.get();
    if (session === undefined) throw error;
    return session;
  };
  const ana = await launchApp();
  await bo.client.start();
  await fixture.advance(500);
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

  const { client } = await launchApp();
  fixture.server.isUp = true;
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

/** The parser and the link rule depend on the engine's regular expressions. */
async function checkMarkdown(): Promise<void> {
  const { body, entities = [] } = formatPreview(
    '| a |\n|-|\n\n> **注意：**[&copy;](https://a.b) *x',
  );
  const actual = [body, ...entities.map(({ type }) => type), findLinkEnd('a.b/cを', 0)].join();
  if (actual !== '| a |\n|-|\n\n> 注意：© x,quote,bold,link,italic,5')
    throw new Error(`Markdown was converted to ${actual}`);
}

// The first scenario installs the polyfills before it yields.
Promise.all([chatAcrossRestart(), encryptFile(), checkMarkdown()]).then(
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
