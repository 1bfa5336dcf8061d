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
