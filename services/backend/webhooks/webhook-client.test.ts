import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import { WebhookClient } from './webhook-client.ts';

describe('the stored result of a failed webhook request', () => {
  for (const [url, host] of [
    ['https://Secret.example:8443/hook', 'secret.example'],
    ['https://[2001:db8::1]/hook', '2001:db8::1'],
  ] as const)
    it(`omits the host of ${url}, whatever the error’s wording`, async () => {
      const fetch = () => Promise.reject(new ParleyError('BAD_FIELD', `rules forbid ${host} here`));
      const client = new WebhookClient({ clock: REAL_CLOCK, outside: { fetch } });
      const { text } = await client.send({ url, secrets: [] }, { eventId: 'e', body: '' });
      assert.equal(text, 'rules forbid the host here');
    });
});
