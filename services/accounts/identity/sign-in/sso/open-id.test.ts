/** Tests complete sign-ins against in-memory providers. Each profile cites the documentation that it is based on. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../../../core/monitoring/observe.ts';
import type { ProviderUser } from './provider.ts';
import { OpenIdProvider, type OpenIdSettings } from './open-id.ts';

interface Profile {
  readonly issuer: string;
  readonly discovery?: object;
  readonly idToken: object;
  readonly userInfo?: object;
  /** Replaces the token endpoint's response. */
  readonly tokenError?: () => Response;
}

const SECRETS = { state: 'state', nonce: 'nonce', verifier: 'v'.repeat(43) };
const OFFLINE = { scopes_supported: ['openid', 'offline_access'] };
const GRANT = { refreshToken: 'r', client: '', sub: '1' };
const STORE = {
  isInDoubt: false,
  setInDoubt: () => Promise.resolve(),
  saveGrant: () => Promise.resolve(),
};
const RETURN_URL = 'https://chat.example.org/sign-in';

// https://developers.google.com/identity/protocols/oauth2/openid-connect
const GOOGLE: Profile = {
  issuer: 'https://accounts.google.com',
  discovery: {
    scopes_supported: ['openid', 'email', 'profile'],
    token_endpoint_auth_methods_supported: ['client_secret_post', 'client_secret_basic'],
  },
  idToken: { email: 'vera@example.org', email_verified: true, hd: 'example.org', name: 'Vera' },
};
// https://learn.microsoft.com/en-us/entra/identity-platform/id-token-claims-reference
// https://learn.microsoft.com/en-us/entra/identity-platform/optional-claims-reference
const GROUP_ID = '0760b6cf-170e-4a14-91b3-4b78e0739963';
const ENTRA: Profile = {
  issuer: 'https://login.microsoftonline.com/aaaabbbb-0000-cccc-1111-dddd2222eeee/v2.0',
  idToken: {
    name: 'Vera',
    preferred_username: 'vera@example.org',
    email: 'vera@example.org',
    xms_edov: true,
    groups: [GROUP_ID],
  },
  userInfo: { name: 'Vera', email: 'vera@example.org' },
};
// https://support.okta.com/help/s/article/Okta-Groups-or-Attribute-Missing-from-Id-Token
const OKTA: Profile = {
  issuer: 'https://example.okta.com',
  discovery: { scopes_supported: ['openid', 'email', 'profile', 'groups'] },
  idToken: { name: 'Vera', preferred_username: 'vera@example.org', email: 'vera@example.org' },
  userInfo: { email: 'vera@example.org', email_verified: true, groups: ['Everyone', 'crew'] },
};
// https://github.com/keycloak/keycloak/blob/main/services/src/main/java/org/keycloak/protocol/oidc/mappers/GroupMembershipMapper.java
const KEYCLOAK: Profile = {
  issuer: 'https://login.example.org/realms/staff',
  idToken: {
    name: 'Vera',
    preferred_username: 'vera',
    email: 'vera@example.org',
    email_verified: true,
    groups: ['/staff/crew'],
  },
};
// https://github.com/goauthentik/authentik/blob/main/blueprints/system/providers-oauth2.yaml
const AUTHENTIK: Profile = {
  issuer: 'https://login.example.org/application/o/parley/',
  idToken: {
    name: 'Vera',
    preferred_username: 'vera',
    email: 'vera@example.org',
    email_verified: false,
    groups: ['crew'],
  },
};

const withClaims = (profile: Profile, claims: object): Profile => ({
  ...profile,
  idToken: { ...profile.idToken, ...claims },
});

class Fixture {
  readonly provider: OpenIdProvider;
  readonly warnings: string[] = [];
  readonly infos: string[] = [];
  tokenRequest = { basic: '', body: '' };

  constructor(profile: Profile, settings: Partial<OpenIdSettings> = {}) {
    const { issuer } = profile;
    const { origin } = new URL(issuer);
    const clientId = settings.clientId ?? 'parley';
    const now = Math.floor(Date.now() / 1000);
    const claims = { iss: issuer, aud: clientId, sub: '1', iat: now, exp: now + 3600 };
    // The library does not verify the signature of a token from the token endpoint, because it relies on TLS instead.
    const idToken = [{ alg: 'RS256' }, { ...claims, nonce: SECRETS.nonce, ...profile.idToken }, '']
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.');
    const fetch: OpenIdSettings['fetch'] = async (url, { headers, body }) => {
      if (url.endsWith('/userinfo')) return Response.json({ sub: '1', ...profile.userInfo });
      if (url.endsWith('/token')) {
        const basic = atob(headers['authorization']?.replace('Basic ', '') ?? '');
        this.tokenRequest = { basic, body: body instanceof URLSearchParams ? body.toString() : '' };
        const tokens = { access_token: 'a', token_type: 'Bearer', id_token: idToken };
        return profile.tokenError?.() ?? Response.json(tokens);
      }
      if (url !== `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`)
        return new Response('Not found', { status: 404 });
      return Response.json({
        issuer,
        authorization_endpoint: `${origin}/authorize`,
        token_endpoint: `${origin}/token`,
        userinfo_endpoint: `${origin}/userinfo`,
        ...profile.discovery,
      });
    };
    const warn = (...line: unknown[]): void => void this.warnings.push(JSON.stringify(line));
    const info = (...line: unknown[]): void => void this.infos.push(JSON.stringify(line));
    this.provider = new OpenIdProvider(
      {
        ...{ issuer, clientId, clientSecret: 'secret', clientAuth: 'auto', fetch },
        ...{ groupsClaim: 'groups', trustedEmailDomains: [], ...settings },
      },
      { ...NOOP_LOGGER, warn, info },
      { nowMs: () => 0 },
    );
  }

  signIn(): Promise<ProviderUser> {
    return this.provider.person(`${RETURN_URL}?code=c&state=${SECRETS.state}`, SECRETS);
  }
}

const signIn = (profile: Profile, settings?: Partial<OpenIdSettings>): Promise<ProviderUser> =>
  new Fixture(profile, settings).signIn();

describe('OpenID Connect providers', () => {
  for (const [name, profile, ...expected] of [
    ['Google', GOOGLE, '', true, []],
    ['Entra ID', ENTRA, 'vera@example.org', true, [GROUP_ID]],
    ['Okta', OKTA, 'vera@example.org', true, ['Everyone', 'crew']],
    ['Keycloak', KEYCLOAK, 'vera', true, ['/staff/crew']],
    ['Authentik', AUTHENTIK, 'vera', false, ['crew']],
  ] as const)
    it(`${name}: a sign-in yields the username, address and groups`, async () => {
      const { displayName, email, username, isEmailVerified, groups } = await signIn(profile);
      assert.deepEqual([displayName, email], ['Vera', 'vera@example.org']);
      assert.deepEqual([username, isEmailVerified, groups], expected);
    });

  it('requests the groups scope only from a provider that lists it', async () => {
    const scopeAt = async (profile: Profile): Promise<string | null> =>
      new URL(await new Fixture(profile).provider.page(RETURN_URL, SECRETS)).searchParams.get(
        'scope',
      );
    assert.equal(await scopeAt(OKTA), 'openid profile email groups');
    assert.equal(await scopeAt(GOOGLE), 'openid profile email');
  });

  // https://developers.google.com/identity/protocols/oauth2/web-server#offline
  // https://learn.microsoft.com/en-us/entra/identity-platform/v2-oauth2-auth-code-flow
  // https://developer.okta.com/docs/guides/refresh-tokens/main/
  for (const [name, profile, ...expected] of [
    ['Google', GOOGLE, false, 'offline', 'select_account consent'],
    ['Entra ID', { ...ENTRA, discovery: OFFLINE }, true, null, 'login'],
    ['Okta', { ...OKTA, discovery: OFFLINE }, true, null, 'login consent'],
    ['Authentik', { ...AUTHENTIK, discovery: OFFLINE }, true, null, 'login consent'],
    ['Authentik without the scope mapping', AUTHENTIK, false, null, 'login'],
  ] as const)
    it(`${name}: requests offline access and credentials as far as it supports them`, async () => {
      const url = await new Fixture(profile).provider.page(RETURN_URL, SECRETS, {
        forcesLogin: true,
      });
      const query = new URL(url).searchParams;
      assert.deepEqual(
        [url.includes('offline_access'), query.get('access_type'), query.get('prompt')],
        expected,
      );
      const online = new Fixture(profile, { isOnline: true }).provider;
      assert.doesNotMatch(await online.page(RETURN_URL, SECRETS), /offline|prompt/);
    });

  for (const [status, error, description, ...expected] of [
    [400, 'invalid_grant', 'The token was revoked', 'rejected', 'unknown'],
    [400, 'invalid_grant', 'AADSTS50057: The user account is disabled', 'rejected', 'rejected'],
    [
      400,
      'invalid_grant',
      'AADSTS500341: The user account x has been deleted',
      'rejected',
      'rejected',
    ],
    // https://developers.google.com/identity/protocols/oauth2#expiration
    [400, 'admin_policy_enforced', '', 'rejected', 'rejected'],
    [400, 'policy_enforced', '', 'rejected', 'rejected'],
    [403, 'access_denied', 'Account restricted', 'rejected', 'rejected'],
    [401, 'deleted_client', 'The OAuth client was deleted', 'unavailable', 'unavailable'],
    [400, 'interaction_required', 'AADSTS50076', 'rejected', 'unknown'],
    [401, 'invalid_client', 'AADSTS7000222', 'unavailable', 'unavailable'],
    [400, 'unauthorized_client', '', 'unavailable', 'unavailable'],
    [403, 'access_denied', 'Realm not enabled', 'unavailable', 'unavailable'],
    [429, 'too_many_requests', '', 'unavailable', 'unavailable'],
    [500, 'invalid_grant', '', 'unavailable', 'unavailable'],
  ] as const)
    it(`treats a refresh that fails with ${status} ${error} ${description} as ${expected[0]}`, async () => {
      const tokenError = (): Response =>
        Response.json({ error, error_description: description }, { status });
      const { provider } = new Fixture({ ...ENTRA, tokenError });
      const renew = async (isInDoubt: boolean): Promise<string> =>
        (await provider.renew(GRANT, { ...STORE, isInDoubt })).outcome;
      assert.deepEqual([await renew(false), await renew(true)], expected);
    });

  it('reports an outage of the token endpoint, although the discovery document loads', async () => {
    const isOutage = async (tokenError: () => Response): Promise<boolean> =>
      (await new Fixture({ ...ENTRA, tokenError }).provider.findOutage()) !== undefined;
    for (const [status, error, expected] of [
      [400, 'invalid_grant', false],
      [400, 'invalid_request', false],
      [500, 'server_error', false],
      [400, 'temporarily_unavailable', true],
      [401, 'deleted_client', true],
      [429, 'too_many_requests', true],
      [503, 'unavailable', true],
    ] as const)
      assert.equal(await isOutage(() => Response.json({ error }, { status })), expected, error);
    assert.ok(await isOutage(() => new Response('Slow down', { status: 429 })));
    const disconnect = (): never => {
      throw new TypeError('fetch failed');
    };
    assert.ok(await isOutage(disconnect));
  });

  it('keeps a token in doubt after a server error that can follow its replacement', async () => {
    for (const status of [429, 500, 502, 503, 504, 524]) {
      const tokenError = (): Response => new Response('', { status });
      const marks: boolean[] = [];
      const setInDoubt = async (mark: boolean): Promise<void> => void marks.push(mark);
      await new Fixture({ ...ENTRA, tokenError }).provider.renew(GRANT, { ...STORE, setInDoubt });
      assert.equal(marks.at(-1), status !== 429 && status !== 503, `status ${status}`);
    }
  });

  it('leaves the groups unknown if a refresh returns no ID token', async () => {
    const tokenError = (): Response => Response.json({ access_token: 'a', token_type: 'Bearer' });
    const renewal = await new Fixture({ ...ENTRA, tokenError }).provider.renew(GRANT, STORE);
    assert.ok(renewal.outcome === 'active');
    assert.deepEqual([renewal.user?.displayName, renewal.user?.groups], ['Vera', undefined]);
  });

  // https://openid.net/specs/openid-connect-core-1_0.html#RefreshTokenResponse
  it('reads absent groups as a removal only if their source has responded in full', async () => {
    const renew = async (idToken: object, userInfo: object, hasUserInfoGroups = false) => {
      const { provider } = new Fixture({ ...KEYCLOAK, idToken, userInfo });
      const renewal = await provider.renew({ ...GRANT, hasUserInfoGroups }, STORE);
      return renewal.outcome === 'active' ? renewal.user?.groups : assert.fail(renewal.outcome);
    };
    const profile = { name: 'Vera' };
    assert.equal(await renew({}, {}), undefined);
    assert.equal(await renew({}, profile), undefined);
    assert.deepEqual(await renew(profile, {}), []);
    assert.deepEqual(await renew({ groups: [] }, {}), []);
    assert.deepEqual(await renew({}, { groups: ['crew'] }), ['crew']);
    assert.deepEqual(await renew({}, profile, true), []);
  });

  // https://github.com/panva/oauth4webapi/issues/165
  it('sends Google credentials unescaped, and escapes only ambiguous characters', async () => {
    const requestWith = async (settings: Partial<OpenIdSettings>, profile = GOOGLE) => {
      const fixture = new Fixture(profile, settings);
      await fixture.signIn();
      return fixture.tokenRequest;
    };
    const google = { clientId: '12-a.apps.googleusercontent.com', clientSecret: 'GOCSPX-a_b~' };
    assert.equal((await requestWith(google)).basic, `${google.clientId}:${google.clientSecret}`);
    const odd = { clientId: 'urn:chat', clientSecret: 'a+b %ü/=' };
    assert.equal((await requestWith(odd)).basic, 'urn%3Achat:a%2Bb+%25%C3%BC/=');
    const discovery = { token_endpoint_auth_methods_supported: ['client_secret_post'] };
    for (const { basic, body } of [
      await requestWith({ clientAuth: 'post' }),
      await requestWith({}, { ...KEYCLOAK, discovery }),
    ])
      assert.deepEqual([basic, new URLSearchParams(body).get('client_secret')], ['', 'secret']);
  });

  it('Google vouches only for Workspace accounts and Gmail addresses', async () => {
    const read = async (claims: object, profile = GOOGLE): Promise<unknown[]> => {
      const { hostedDomain, isEmailVerified } = await signIn(withClaims(profile, claims));
      return [hostedDomain, isEmailVerified];
    };
    assert.deepEqual(await read({}), ['example.org', true]);
    assert.deepEqual(await read({ hd: undefined, email: 'ada@gmail.com' }), ['gmail.com', true]);
    assert.deepEqual(await read({ hd: undefined }), ['', false]);
    assert.deepEqual(await read({}, KEYCLOAK), [undefined, true]);
  });

  it('an address is verified only if the provider or the operator vouches for it', async () => {
    const trusted = { trustedEmailDomains: ['example.org'] };
    const common = 'https://login.microsoftonline.com/common/v2.0';
    const cases: [Profile, Partial<OpenIdSettings>, boolean][] = [
      [AUTHENTIK, trusted, true],
      [withClaims(AUTHENTIK, { email: 'vera@other.example' }), trusted, false],
      [withClaims(AUTHENTIK, { email: 'vera@other.example@example.org' }), trusted, false],
      [withClaims(ENTRA, { xms_edov: undefined }), {}, false],
      [withClaims(ENTRA, { xms_edov: undefined }), trusted, true],
      [withClaims(ENTRA, { xms_edov: false }), trusted, false],
      [{ ...ENTRA, issuer: common }, trusted, false],
      [withClaims(OKTA, { email: 'boss@example.org' }), {}, false],
    ];
    for (const [index, [profile, settings, expected]] of cases.entries())
      assert.equal((await signIn(profile, settings)).isEmailVerified, expected, `case ${index}`);
  });

  it('Entra ID: a group overage makes the groups unknown, and is logged', async () => {
    const overage = { groups: undefined, oid: 'object-1', _claim_names: { groups: 'src1' } };
    const fixture = new Fixture(withClaims(ENTRA, overage));
    assert.equal((await fixture.signIn()).groups, undefined);
    assert.match(fixture.warnings.join(), /omitted the groups.*object-1/);
    assert.deepEqual(
      (await signIn(withClaims(ENTRA, overage), { groupsClaim: 'roles' })).groups,
      [],
    );
    assert.deepEqual((await signIn(withClaims(ENTRA, { groups: undefined }))).groups, []);
  });

  it('logs the provider’s reason for rejecting the client', async () => {
    const expired = { error: 'invalid_client', error_description: 'AADSTS7000222: expired' };
    const challenge = { 'www-authenticate': 'Basic realm="staff", error="invalid_client"' };
    for (const [tokenError, expected] of [
      [() => Response.json(expired, { status: 401 }), /invalid_client: AADSTS7000222/],
      [() => new Response(null, { status: 401, headers: challenge }), /returned invalid_client/],
    ] as const) {
      const fixture = new Fixture({ ...ENTRA, tokenError });
      await assert.rejects(fixture.signIn(), { reason: 'BACKEND_UNAVAILABLE' });
      assert.match(fixture.warnings.join(), expected);
      assert.match(fixture.warnings.join(), /PARLEY_OIDC_CLIENT_SECRET/);
    }
  });

  // https://github.com/goauthentik/authentik/blob/main/authentik/providers/oauth2/views/token.py
  it('finds no outage if the client is rejected for only one grant type', async () => {
    for (const [profile, grantType, rejection] of [
      [AUTHENTIK, 'authorization_code', 'invalid_client'],
      [OKTA, 'refresh_token', 'unauthorized_client'],
    ] as const) {
      const tokenError = (): Response => {
        const isRejected = fixture.tokenRequest.body.includes(`grant_type=${grantType}`);
        return Response.json({ error: isRejected ? rejection : 'invalid_grant' }, { status: 400 });
      };
      const fixture: Fixture = new Fixture({ ...profile, tokenError });
      assert.equal(await fixture.provider.findOutage(), undefined);
    }
  });

  // https://github.com/karakeep-app/karakeep/issues/516
  it('Authentik: logs that the ID token is encrypted', async () => {
    const tokens = { access_token: 'a', token_type: 'Bearer', id_token: 'a.b.c.d.e' };
    const fixture = new Fixture({ ...AUTHENTIK, tokenError: () => Response.json(tokens) });
    await assert.rejects(fixture.signIn(), { reason: 'BACKEND_UNAVAILABLE' });
    assert.match(fixture.warnings.join(), /encrypted ID token.*encryption key/);
  });

  // https://github.com/oauth2-proxy/oauth2-proxy/issues/1448
  it('Keycloak: logs the fix for a rejected scope', async () => {
    const { provider, infos } = new Fixture(KEYCLOAK);
    const returned = `${RETURN_URL}?error=invalid_scope&state=${SECRETS.state}`;
    await assert.rejects(provider.person(returned, SECRETS), { reason: 'NOT_ADMITTED' });
    assert.match(infos.join(), /invalid_scope.*PARLEY_OIDC_GROUPS_CLAIM/);
    assert.equal(provider.failure, undefined);
  });

  it('the discovery check reports a wrong issuer', async () => {
    const check = async (issuer: string): Promise<string | undefined> =>
      (await new Fixture(AUTHENTIK, { issuer }).provider.check())?.cause;
    assert.equal(await check(AUTHENTIK.issuer), undefined);
    assert.equal(
      await check(AUTHENTIK.issuer.slice(0, -1)),
      `the provider's issuer is ${AUTHENTIK.issuer}`,
    );
    assert.match((await check('https://login.example.org')) ?? '', /HTTP 404/);
  });
});
