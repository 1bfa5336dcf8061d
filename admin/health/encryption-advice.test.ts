import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { defaultConfig } from '../../server/testing/default-config.ts';
import { listEncryptionAdvice } from './encryption-advice.ts';

describe('the advice about encryption by default', () => {
  it('names what keeps the setting from working', () => {
    const advise = (changes: Parameters<typeof defaultConfig>[0]): string =>
      listEncryptionAdvice(defaultConfig({ encryptByDefault: 'on', ...changes })).join();
    assert.equal(advise({ publicUrl: 'http://localhost:8080' }), '');
    assert.equal(advise({ encryptByDefault: 'off', encryption: 'off' }), '');
    assert.match(advise({ encryption: 'optional' }), /PARLEY_ENCRYPTION=optional overrides/);
    assert.match(advise({ publicUrl: 'http://chat.example' }), /HTTPS/);
  });
});
