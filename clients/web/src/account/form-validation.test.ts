import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ClientError } from '@parley/sdk';
import { type SignInValues, validateForm, toFormError } from './form-validation.ts';
import { parsePolicy } from '@parley/sdk/internal';
import { compileCatalog } from '@parley/sdk/portable/i18n/catalog';
import { setLanguage } from '@parley/react/internal/i18n/strings.ts';
import { readMessages } from '../../../i18n/read-messages.ts';
import { ENGLISH } from '../../../i18n/testing.ts';

setLanguage('en', undefined, ENGLISH, compileCatalog('en', readMessages('web', 'en')));

const ENTRY: SignInValues = {
  mode: 'sign-up',
  username: 'ana',
  password: 'seven long ropes',
  displayName: '',
};

describe('a rate-limited sign-up', () => {
  it('shows how long to wait', () => {
    const getText = (retryAfterMs: number): string =>
      toFormError({ reason: 'RATE_LIMITED', retryAfterMs }, ENTRY).text;
    assert.match(getText(3_471_965), /Try again in 58 minutes/);
    assert.match(getText(500), /Try again in a minute/);
  });
});

describe('signing up by invitation', () => {
  it('shows a code field on an invite-only server', () => {
    const signup = { mode: 'invite', isFirst: false };
    const features = ['guests'];
    assert.deepEqual(parsePolicy({ features, signup }), {
      ...signup,
      hasGuests: true,
      passwords: true,
      provider: undefined,
      emails: false,
      signupDomains: [],
    });
    assert.deepEqual(validateForm({ ...ENTRY, inviteCode: '' })?.field, 'inviteCode');
    assert.equal(validateForm({ ...ENTRY, inviteCode: 'x' }), undefined);
    assert.equal(validateForm(ENTRY), undefined);
  });

  it('treats a server that reports no sign-up mode as open', () => {
    const open = {
      ...{ mode: 'open', isFirst: false, hasGuests: true, passwords: true },
      ...{ emails: false, signupDomains: [] },
    };
    for (const meta of [undefined, null, 'x', {}, { signup: null }, { signup: { mode: 'x' } }])
      assert.deepEqual(parsePolicy(meta), open);
  });

  it('asks for the code or reports it as invalid after a rejection', () => {
    const rejection = new ClientError('SIGNUP_CLOSED', '', { metadata: { field: 'inviteCode' } });
    assert.match(toFormError(rejection, ENTRY).text, /invite-only/);
    assert.match(toFormError(rejection, { ...ENTRY, inviteCode: 'old' }).text, /Ask for a new one/);
    assert.equal(toFormError(rejection, ENTRY).field, 'inviteCode');
    assert.deepEqual(toFormError(new ClientError('SIGNUP_CLOSED', ''), ENTRY), {
      text: 'Sign-ups are closed on this server.',
    });
  });

  it('explains the fix instead of "Try again" when a proxy hides the server\'s name', () => {
    const fix = 'set PARLEY_PUBLIC_URL=https://chat.example';
    const rejection = new ClientError('ORIGIN_DENIED', '', { metadata: { mend: fix } });
    assert.match(
      toFormError(rejection, ENTRY).text,
      /For your admin: .*=https:\/\/chat\.example\.$/,
    );
    assert.match(
      toFormError(new ClientError('ORIGIN_DENIED', ''), ENTRY).text,
      /PARLEY_PUBLIC_URL/,
    );
  });

  it('shows the error for a common password next to the password field', () => {
    const rejection = (rule: string): object => ({ reason: 'WEAK_PASSWORD', metadata: { rule } });
    const common = toFormError(rejection('common'), ENTRY);
    assert.equal(common.field, 'password');
    assert.match(common.text, /easy to guess/);
    assert.match(toFormError(rejection('length'), ENTRY).text, /8–128/);
  });
});
