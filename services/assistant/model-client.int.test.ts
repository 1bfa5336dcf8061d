import assert from 'node:assert/strict';
import type { ServerResponse } from 'node:http';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ModelClient } from './model-client.ts';
import { API_KEY, encodeChunk, FakeOpenAi, MODEL } from './testing/fake-openai.ts';

describe('the check of a model endpoint', () => {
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
  after(() => model.stop());

  it('reports a slow start, but stays connected until the model has loaded', async () => {
    const client = createClient(300_000);
    const received = new Promise<ServerResponse>((resolve) => {
      model.respond = resolve;
    });
    assert.match((await client.check(1))?.fix ?? '', /still loading/);
    const response = await received;
    assert.equal(model.openCount, 1);
    response.write(encodeChunk({ content: 'OK' }));
    await waitFor(() => model.openCount === 0, 'the cancellation');
  });

  it('gives up at the configured deadline', async () => {
    model.respond = () => undefined;
    assert.match((await createClient(1).check())?.fix ?? '', /PARLEY_ASSISTANT_DEADLINE_MS/);
  });
});
