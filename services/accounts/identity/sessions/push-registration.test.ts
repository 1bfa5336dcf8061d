import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { parseRegistration } from './push-registration.ts';

const KEYS = {
  p256dh: Buffer.alloc(65, 4).toString('base64url'),
  auth: Buffer.alloc(16, 1).toString('base64url'),
};
const SUBSCRIPTION = { endpoint: 'https://push.example/1', keys: KEYS };
const assertRejected = (given: object, message: RegExp): void =>
  assert.throws(() => parseRegistration(given, undefined), { reason: 'BAD_FIELD', message });

describe('registering a device for push notifications', () => {
  it('accepts a browser’s subscription as is and stores only the required fields', () => {
    const token = JSON.stringify({ ...SUBSCRIPTION, expirationTime: null });
    const kept = parseRegistration({ provider: 'webpush', token }, undefined);
    assert.deepEqual(kept, {
      provider: 'webpush',
      preview: 'full',
      token: JSON.stringify(SUBSCRIPTION),
    });
    assert.deepEqual(parseRegistration({ preview: 'none' }, kept), { ...kept, preview: 'none' });
  });

  it('explains what is wrong with each kind of invalid token', () => {
    const webpush = (token: object): object => ({
      provider: 'webpush',
      token: JSON.stringify(token),
    });
    assertRejected({ provider: 'pigeon', token: 'x' }, /push\.provider/);
    assertRejected({ provider: 'webpush', token: 'x' }, /as JSON/);
    assertRejected(webpush({ ...SUBSCRIPTION, endpoint: 'ftp://push.example' }), /https URL/);
    assertRejected(webpush({ ...SUBSCRIPTION, keys: { ...KEYS, auth: 'AA' } }), /keys\.auth/);
    assertRejected({ provider: 'apns', token: 'not hex' }, /hexadecimal/);
    assertRejected({ provider: 'fcm', token: 'x' }, /FCM/);
    assertRejected({ provider: 'fcm' }, /missing/);
    assertRejected({ provider: 'unified', token: 'x'.repeat(5000) }, /too long/);
  });

  it('requires a new token when the provider changes', () => {
    const kept = { provider: 'apns', preview: 'full', token: 'aa' } as const;
    assert.throws(() => parseRegistration({ provider: 'fcm' }, kept), /missing/);
  });
});
