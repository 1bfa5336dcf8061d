import assert from 'node:assert/strict';
import type { ServerResponse } from 'node:http';
import { after, before, beforeEach, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { ModelClient } from './model-client.ts';
import { API_KEY, encodeChunk, encodeStream, FakeOpenAi, MODEL } from './testing/fake-openai.ts';

describe('the model client', () => {
  const model = new FakeOpenAi();
  const createClient = (deadlineMs: number): ModelClient =>
    new ModelClient({
      url: model.url,
      model: MODEL,
      apiKey: API_KEY,
      reasoningEffort: '',
      requestsPerMinute: 1,
      inputBytesMax: 1024,
      outputTokensMax: 64,
      deadlineMs,
    });

  before(() => model.start());
  beforeEach(() =>
    Object.assign(model, {
      respond: 'OK',
      requestCount: 0,
      isReasoningModel: false,
      allowsStreaming: true,
    }),
  );
  after(() => model.stop());

  async function complete(
    client = createClient(300_000),
    signal = new AbortController().signal,
  ): Promise<string> {
    let text = '';
    for await (const output of client.complete({ system: 's', user: 'u', tokensMax: 9, signal }))
      text = output.text;
    return text;
  }

  function failFirst(count: number, status: number, headers = {}, body = ''): void {
    model.respond = (response) =>
      model.requestCount > count
        ? response.end(encodeStream('OK'))
        : response.writeHead(status, headers).end(body);
  }

  it('stops streaming for an unverified organization, and remembers what worked', async () => {
    Object.assign(model, { isReasoningModel: true, allowsStreaming: false });
    const client = createClient(300_000);
    assert.deepEqual([await complete(client), model.requestCount], ['OK', 3]);
    assert.deepEqual([await complete(client), model.requestCount], ['OK', 4]);
  });

  for (const [status, headers] of [
    [429, { 'retry-after': '1' }],
    [503, {}],
  ] as const)
    it(`retries after one ${status}`, async () => {
      failFirst(1, status, headers);
      assert.deepEqual([await complete(), model.requestCount], ['OK', 2]);
    });

  it('gives up after two retries', async () => {
    failFirst(3, 503);
    await assert.rejects(complete(), /HTTP 503/);
    assert.equal(model.requestCount, 3);
  });

  it('does not retry without credit, past the deadline, or after output has begun', async () => {
    failFirst(Infinity, 429, {}, '{"error":{"code":"insufficient_quota"}}');
    await assert.rejects(complete(), /no credit/);
    failFirst(Infinity, 429, { 'retry-after': '5' });
    await assert.rejects(complete(createClient(4_000)), /rate limit/);
    failFirst(
      Infinity,
      200,
      {},
      `${encodeChunk({ content: 'So' })}data: {"error":"max_tokens"}\n\n`,
    );
    await assert.rejects(complete(), /token limit/);
    assert.equal(model.requestCount, 3);
  });

  it('does not retry a canceled request', async () => {
    failFirst(1, 429, { 'retry-after': '9' });
    const canceled = new AbortController();
    const failure = assert.rejects(complete(undefined, canceled.signal), {
      reason: 'BACKEND_UNAVAILABLE',
    });
    await waitFor(() => model.requestCount === 1 && model.openCount === 0, 'the rejection');
    canceled.abort();
    await failure;
    assert.equal(model.requestCount, 1);
  });

  it('returns no cut-off text that may be reasoning without an opening tag', async () => {
    const client = createClient(300_000);
    const texts = [];
    for (const [content, reason] of [
      ['plan', 'length'],
      ['Whole', 'stop'],
      ['Half', 'length'],
      ['plan</think>Hi', 'stop'],
      ['plan', 'length'],
    ]) {
      model.respond = (response) => response.end(encodeChunk({ content }, reason));
      texts.push(await complete(client));
    }
    assert.deepEqual(texts, ['', 'Whole', 'Half', 'Hi', '']);
  });

  it('keeps a finished answer if the connection then breaks or stays open', async () => {
    const finished = encodeChunk({ content: 'OK' }, 'stop');
    model.respond = (response) => response.write(finished, () => response.socket?.end());
    assert.equal(await complete(), 'OK');
    model.respond = (response) => response.write(finished);
    assert.equal(await complete(), 'OK');
    await waitFor(() => model.openCount === 0, 'the cancellation');
  });

  it('fails the check if reasoning uses the whole token limit', async () => {
    for (const delta of [{ content: '', reasoning: 'Hmm' }, { content: '<think>Hmm' }]) {
      model.respond = (response) => response.end(encodeChunk(delta) + encodeChunk({}, 'length'));
      assert.match((await createClient(300_000).check())?.fix ?? '', /OUTPUT_TOKENS_MAX/);
    }
  });

  it('reports a slow start, but stays connected until the model has loaded', async () => {
    const client = createClient(300_000);
    const received = new Promise<ServerResponse>((resolve) => {
      model.respond = resolve;
    });
    assert.match((await client.check(1))?.fix ?? '', /still loading/);
    const response = await received;
    await waitFor(() => model.openCount === 1, 'the earlier requests to close');
    response.write(encodeChunk({ reasoning: 'Hm', content: 'OK' }));
    await waitFor(() => model.openCount === 0, 'the cancellation');
  });

  it('gives up at the configured deadline', async () => {
    model.respond = () => undefined;
    assert.match((await createClient(1).check())?.fix ?? '', /PARLEY_ASSISTANT_DEADLINE_MS/);
  });
});
