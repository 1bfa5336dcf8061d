import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture } from '../../test/client-fixture.ts';
import { FakeEncryption, FakeKeys } from '../../test/fake-encryption.ts';
import type { ServerFrame } from '../protocol/contract.ts';
import { streamMessage } from './stream-message.ts';

async function start(respond: () => ServerFrame = () => ({ result: {} }), isEncrypted = false) {
  const fixture = new ClientFixture();
  const keys = new FakeKeys(fixture.server);
  keys.ready.add(ANA).add(BO);
  fixture.server.features = ['encryption'];
  fixture.server.onRequest = keys.handleRequest;
  const e2ee = isEncrypted ? new FakeEncryption() : undefined;
  const chat = (await fixture.startDevice(ANA, { e2ee })).client.direct(BO);
  chat.send({ text: { body: 'hi' } });
  await fixture.advance(1_000);
  const updates: Record<string, unknown>[] = [];
  fixture.server.onRequest = (frame, connection) => {
    const { call } = frame;
    if (call?.method !== 'Messages.SendTyping') return keys.handleRequest(frame, connection);
    updates.push(call.request as Record<string, unknown>);
    return respond();
  };
  const tokens = new PassThrough({ objectMode: true });
  const result = streamMessage(chat, tokens);
  await fixture.advance(0);
  const write = (token: string, ms = 300) => {
    tokens.write(token);
    return fixture.advance(ms);
  };
  const finish = async () => {
    tokens.end();
    await fixture.advance(500);
    const { rows } = fixture.server.direct(ANA, BO);
    return (await result).messages.map(({ sequence }) =>
      rows.find((row) => row.sequence === sequence),
    );
  };
  return { fixture, chat, updates, tokens, result, write, finish };
}

describe('streamMessage', () => {
  it('sends changes and heartbeats, and then one formatted message with the same key', async () => {
    const { updates, write, finish } = await start();
    await write('**a');
    await write('b\u001b**', 2_500);
    const [row, ...others] = await finish();
    assert.deepEqual(
      updates.map(({ markdown }) => markdown),
      ['', '**a', '**ab**', '**ab**', ''],
    );
    assert.deepEqual(
      [row?.clientMessageId, row?.body?.message?.text?.body, others],
      [updates[0]?.['clientMessageId'], 'ab', []],
    );
  });

  it('ends the preview once its message is stored', async () => {
    const stored: number[] = [];
    let count = () => 0;
    const { fixture, updates, write, finish } = await start(() => {
      stored.push(count());
      return { result: {} };
    });
    count = () => fixture.server.direct(ANA, BO).texts.length;
    await write('a');
    await finish();
    assert.deepEqual([updates.at(-1)?.['state'], stored.slice(-2)], ['stopped', [1, 2]]);
  });

  it('skips tokens without text', async () => {
    const { fixture, chat } = await start();
    await Promise.all([streamMessage(chat, [null, 'a', undefined]), fixture.advance(500)]);
    assert.deepEqual(fixture.server.direct(ANA, BO).texts, ['hi', 'a']);
  });

  it('removes lone surrogates, and keeps a pair that is split across tokens', async () => {
    const { fixture, updates, write, finish } = await start();
    for (const token of ['a\udcafb\ud83d', 'c\ud83d', '', '\ude00d\ud83d\ud83d'])
      await write(token);
    assert.equal(updates.at(-1)?.['markdown'], 'abc😀d');
    await finish();
    assert.deepEqual(fixture.server.direct(ANA, BO).texts, ['hi', 'abc😀d']);
  });

  it('sends the text so far when a reader stops it, even if the source hangs', async () => {
    let stopRequested = false;
    const { fixture, result, write } = await start(() => ({ result: { stopRequested } }));
    await write('half');
    stopRequested = true;
    await fixture.advance(2_500);
    assert.equal((await result).stopped, true);
    assert.deepEqual(fixture.server.direct(ANA, BO).texts, ['hi', 'half']);
  });

  it('withdraws the preview if the source fails', async () => {
    const { fixture, updates, tokens, result, write } = await start();
    await write('half');
    tokens.destroy(new Error('model failed'));
    await assert.rejects(result, /model failed/);
    await fixture.advance(3_000);
    assert.equal(updates.at(-1)?.['state'], 'stopped');
    assert.deepEqual(fixture.server.direct(ANA, BO).texts, ['hi']);
  });

  it('sends the message if the server rejects previews', async () => {
    const { updates, write, finish } = await start(() => ({ error: { reason: 'SCOPE_REQUIRED' } }));
    await write('a', 3_000);
    assert.deepEqual([updates.length, (await finish()).length], [1, 1]);
  });

  it('never reveals the text of an encrypted conversation', async () => {
    const { chat, updates, write, finish } = await start(undefined, true);
    assert.ok(chat.info.get().encrypted);
    await write('secret', 2_500);
    assert.equal((await finish()).length, 1);
    assert.deepEqual(
      updates.map(({ markdown }) => markdown),
      ['', '', ''],
    );
  });

  it('also withholds the text if only the vault records the encryption', async () => {
    const { chat, updates, write, finish } = await start(undefined, true);
    const info = { ...chat.info.get(), encrypted: false };
    chat.info.get = () => info;
    await write('secret', 2_500);
    await finish();
    assert.deepEqual(
      updates.map(({ markdown }) => markdown),
      ['', '', ''],
    );
  });

  for (const [length, count] of [
    [0, 0],
    [8_000, 1],
    [8_001, 2],
  ] as const)
    it(`sends ${length} characters as ${count} messages`, async () => {
      const { write, finish } = await start();
      await write('x'.repeat(length));
      assert.equal((await finish()).length, count);
    });

  it('continues a long code block in the next message', async () => {
    const { write, finish } = await start();
    const code = 'let x;\n'.repeat(1_500);
    await write(`\`\`\`js\n${code}\`\`\``);
    const texts = (await finish()).map((row) => row?.body?.message?.text);
    assert.deepEqual(
      texts.map((text) => text?.entities?.[0]?.type),
      ['pre', 'pre'],
    );
    assert.equal(texts.map((text) => `${text?.body}\n`).join(''), code);
  });

  it('splits during and after a code block that starts on a list marker’s line', async () => {
    const { write, finish } = await start();
    const code = '  let x;\n'.repeat(1_000);
    await write(`- \`\`\`js\n${code}  \`\`\`\n${'word '.repeat(2_000)}`);
    const blocks = (await finish()).map((row) => {
      const { body = '', entities = [] } = row?.body?.message?.text ?? {};
      return [body.match(/[-`]/g)?.join(''), entities.some(({ type }) => type === 'pre')];
    });
    assert.deepEqual(blocks, [
      ['-', true],
      [undefined, true],
      [undefined, false],
    ]);
  });
});
