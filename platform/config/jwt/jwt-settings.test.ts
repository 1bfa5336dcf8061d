import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { UNCHANGED_BUILT_IN } from '../../../services/accounts/applications/application-table.ts';
import { NodeDirectory } from '../../../services/accounts/applications/node-directory.ts';
import { ApplicationVerifiers } from '../../../services/accounts/identity/app-users/application-verifiers.ts';
import type { JwksFetcher } from '../../../services/accounts/identity/app-users/jwks-cache.ts';
import { checkApplicationJwt, isJwtConflict, type ApplicationJwt } from './jwt-settings.ts';

const JWT: ApplicationJwt = {
  issuer: 'shop',
  audience: 'chat',
  jwksUrl: '',
  key: '',
  secret: 's'.repeat(32),
  claims: '',
  allowAnonymous: false,
  existingUsersOnly: false,
};

describe("an application's JWT settings", () => {
  it('are rejected by field name', () => {
    for (const change of [
      { secret: 'short' },
      { audience: '' },
      { claims: 'aal' },
      { key: 'text', secret: '' },
      { jwksUrl: 'keys', secret: '' },
      { issuer: 'i'.repeat(2000) },
    ])
      assert.throws(
        () => checkApplicationJwt({ name: 'shop', jwt: { ...JWT, ...change } }, [], NOOP_LOGGER),
        new RegExp(`jwt.${Object.keys(change)[0]}`),
      );
  });

  it('conflict unless something separates the users of both applications', () => {
    for (const [a, b, isConflict] of [
      [{}, {}, true],
      [{}, { issuer: 'forum' }, false],
      [{}, { audience: 'forum' }, false],
      [{}, { audience: 'forum, chat' }, true],
      [{}, { secret: 't'.repeat(32) }, false],
      [{ secret: '', jwksUrl: 'a' }, { secret: '', jwksUrl: 'b' }, true],
      [{}, { claims: 'org=b' }, true],
      [{ claims: 'org=a' }, { claims: 'org=b' }, false],
      [{ claims: 'org=a' }, { claims: 'org!=a' }, false],
      [{ claims: 'org=a' }, { claims: 'org=a,org=b' }, true],
      [{ claims: 'org=a' }, { claims: 'team=b' }, true],
      [{ claims: 'user_metadata.org=a' }, { claims: 'user_metadata.org=b' }, true],
      [{ claims: 'org=a' }, { claims: 'org!=*' }, false],
      [{}, { existingUsersOnly: true }, true],
      [{ existingUsersOnly: true }, { existingUsersOnly: true }, false],
    ] as const) {
      const [first, second] = [
        { ...JWT, ...a },
        { ...JWT, ...b },
      ];
      assert.deepEqual(
        [isJwtConflict(first, second), isJwtConflict(second, first)],
        [isConflict, isConflict],
        JSON.stringify([a, b]),
      );
    }
  });

  it('name a conflicting application in the log, but not in the error', () => {
    const lines: string[] = [];
    const log = { warn: (line: string) => void lines.push(line) };
    assert.throws(
      () => checkApplicationJwt({ name: 'shop', jwt: JWT }, [{ name: 'forum', jwt: JWT }], log),
      { reason: 'BAD_FIELD', message: /^(?!.*forum)/ },
    );
    assert.match(lines.join(), /shop were rejected because forum/);
  });

  it('stop both sign-ins if the variables are changed to accept the same JWTs', async () => {
    const verifiers = createVerifiers(JWT, () => assert.fail());
    for (const name of ['', 'shop']) await assert.rejects(verifiers.find(name), /the same JWTs/);
  });

  it('load their JWKS through the outbound rules', async () => {
    const jwt = { ...JWT, secret: '', jwksUrl: 'data:,' };
    const found = await createVerifiers(jwt, () =>
      Promise.reject(new Error('private network')),
    ).find('shop');
    const token = `${Buffer.from('{"alg":"ES256"}').toString('base64url')}.e30.AAAA`;
    await assert.rejects(async () => found?.verifier.verify(token), /private network.*jwt.jwksUrl/);
  });
});

function createVerifiers(jwt: ApplicationJwt, fetch: JwksFetcher['fetch']): ApplicationVerifiers {
  const applications = new NodeDirectory();
  applications.restore([{ ...UNCHANGED_BUILT_IN, id: 1, name: 'shop', jwt }]);
  return new ApplicationVerifiers({
    applications,
    configured: JWT,
    fetcher: { fetch },
    clock: new VirtualTime(),
  });
}
