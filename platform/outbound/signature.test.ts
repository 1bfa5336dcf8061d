import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { generateSecret, formatSecret, buildSignedHeaders } from './signature.ts';

describe('webhook signatures', () => {
  /** The test vector used by the Standard Webhooks libraries. */
  const MESSAGE = {
    id: 'msg_p5jXN8AQM9LWM0D4loKWxJek',
    timeMs: 1_614_265_330_999,
    body: '{"test": 2432232314}',
  };
  const SECRET = Buffer.from('MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw', 'base64');
  const SIGNATURE = 'v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=';

  it('follow the Standard Webhooks specification', () => {
    assert.deepEqual(buildSignedHeaders(MESSAGE, [SECRET]), {
      'webhook-id': MESSAGE.id,
      'webhook-timestamp': '1614265330',
      'webhook-signature': SIGNATURE,
    });
    assert.equal(formatSecret(SECRET), 'whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw');
  });

  it('also use the previous secret during a rotation', () => {
    const { 'webhook-signature': both = '' } = buildSignedHeaders(MESSAGE, [
      generateSecret(),
      SECRET,
    ]);
    const [first, second] = both.split(' ');
    assert.match(first ?? '', /^v1,[A-Za-z0-9+/]{43}=$/);
    assert.notEqual(first, SIGNATURE);
    assert.equal(second, SIGNATURE);
  });
});
