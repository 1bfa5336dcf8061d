import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { parseErrorResponse } from './model-errors.ts';

describe('a 404 from the model endpoint', () => {
  it('reports an unknown model without quoting the endpoint', () => {
    for (const body of ['model "lama" not found', 'The model `lama` does not exist']) {
      const { message } = parseErrorResponse(404, body);
      assert.match(message, /model not found.*PARLEY_ASSISTANT_MODEL/);
      assert.doesNotMatch(message, /lama/);
    }
  });

  it('points to the URL otherwise', () => {
    assert.match(parseErrorResponse(404, '404 page not found').message, /PARLEY_ASSISTANT_URL/);
  });
});

describe('a provider’s error', () => {
  const cases: readonly (readonly [number, object, RegExp])[] = [
    [
      403,
      { message: 'Project `p` does not have access to model `m`', code: 'model_not_found' },
      /no access to the model/,
    ],
    [
      404,
      {
        message: 'Your organization must be verified to use the model `m`',
        code: 'model_not_found',
      },
      /no access to the model/,
    ],
    [404, { code: 'DeploymentNotFound' }, /model not found/],
    [403, { code: 'unsupported_country_region_territory' }, /this region/],
    [403, { message: 'Your input was flagged' }, /declined/],
    [403, { message: 'Forbidden' }, /API_KEY and its permissions/],
    [400, { message: 'API key not valid. Please pass a valid API key.' }, /rejected the API key/],
    [402, { message: 'Insufficient Balance' }, /no credit/],
    [429, { code: 'insufficient_quota' }, /no credit/],
    [400, { param: 'reasoning_effort' }, /change or remove PARLEY_ASSISTANT_REASONING_EFFORT/],
    [308, {}, /final URL/],
  ];
  for (const [status, error, expected] of cases)
    it(`${status} ${JSON.stringify(error)} names its cause`, () =>
      assert.match(parseErrorResponse(status, JSON.stringify({ error })).message, expected));

  it('shows its code and parameter only to the operator, and only if they are plain identifiers', () => {
    const parse = (error: object) => parseErrorResponse(400, JSON.stringify({ error }));
    const { diagnosis, message } = parse({ param: 'top_p', code: 'unsupported_value' });
    assert.match(diagnosis.cause, /\[param top_p, code unsupported_value\]$/);
    assert.doesNotMatch(message, /top_p/);
    const quoting = { code: 'sk-test-key', param: 'meet at nine', message: '"code":"secret"' };
    assert.match(parse(quoting).diagnosis.cause, /HTTP 400$/);
  });
});
