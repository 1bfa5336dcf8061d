import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { streamChatCompletion } from '@parley/server';
import { afterEach, describe, it } from 'mocha';

const DONE = 'data: [DONE]\n\n';
const encodeChunk = (delta: object, reason: string | null = null): string =>
  `data: ${JSON.stringify({ choices: [{ delta, finish_reason: reason }] })}\n\n`;

/** The model sends each piece `pauseMs` after the previous one. */
async function readTokens(pieces: readonly string[], pauseMs = 0): Promise<string[]> {
  mock.timers.enable({ apis: ['setTimeout'] });
  mock.method(globalThis, 'fetch', async (_: string, { signal }: RequestInit) => {
    async function* respond(): AsyncIterable<Uint8Array> {
      for (const piece of pieces) {
        await new Promise(setImmediate);
        mock.timers.tick(pauseMs);
        signal?.throwIfAborted();
        yield Buffer.from(piece);
      }
    }
    return new Response(ReadableStream.from(respond()));
  });
  const tokens = [];
  for await (const token of streamChatCompletion({}, { url: 'http://model.invalid' }))
    tokens.push(token);
  return tokens;
}

describe('reading a model’s answer', () => {
  afterEach(() => mock.reset());

  it('joins lines that arrive in pieces', async () => {
    const stream = `data: {"choices":[]}\r\n\r\n${encodeChunk({ content: 'Paris' })}${DONE}`;
    assert.equal((await readTokens(stream.split(''))).join(''), 'Paris');
  });

  for (const [name, stream, cause] of [
    ['an error chunk', 'data: {"error":{"message":"overloaded"}}\n\n', /overloaded/],
    ['an error line', `${encodeChunk({ content: 'Half' })}error: {"message":"full"}\n\n`, /full/],
    ['an empty stream', '', /no text/],
    ['a blank answer', encodeChunk({ content: '\n\u200b' }), /no text/],
    ['only reasoning', encodeChunk({ reasoning_content: 'Hm' }, 'length'), /no text.*"length"/],
  ] as const)
    it(`throws the cause for ${name}`, () => assert.rejects(readTokens([stream, DONE]), cause));

  it('reads content that is an array of parts, without the reasoning', async () => {
    const thinking = { type: 'thinking', thinking: [{ type: 'text', text: 'Hm' }] };
    const contents = [[thinking], [thinking, { type: 'text', text: 'Par' }], 'is'];
    const tokens = await readTokens(contents.map((content) => encodeChunk({ content })));
    assert.deepEqual(tokens, ['', 'Par', 'is']);
  });

  it('continues for more than five minutes while the model reasons or writes', async () => {
    const deltas = [{ reasoning_content: 'Hm' }, { content: 'Par' }, { content: 'is' }];
    const pieces = deltas.map((delta) => encodeChunk(delta));
    assert.deepEqual(await readTokens(pieces, 299_000), ['', 'Par', 'is']);
  });

  it('times out after five minutes of silence', () =>
    assert.rejects(readTokens([encodeChunk({ content: 'Late' })], 300_000), /timed out/));

  it('yields progress for keep-alive comments', async () => {
    const pieces = [': keep-alive\n\n', ':\n\n', encodeChunk({ content: 'Paris' })];
    assert.deepEqual(await readTokens(pieces, 50_000), ['', '', 'Paris']);
  });

  it('times out if only keep-alives arrive', async () => {
    const pieces = Array.from({ length: 7 }, () => ': keep-alive\n\ndata: {"type":"ping"}\n\n');
    await assert.rejects(readTokens(pieces, 50_000), /timed out/);
  });
});
