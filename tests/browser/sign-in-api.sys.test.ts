/** Tests SSO, email sign-in and 2FA through the SDK against a real server. sign-in.full.test.ts does the same in a browser. */
import assert from 'node:assert/strict';
import { createAuth, signInWays, wantedStep } from '@parley/sdk/auth';
import { after, before, describe, it } from 'mocha';
import { TOTP } from 'otpauth';
import { findFreePort } from '../../core/testing/free-port.ts';
import { SsoProvider } from '../sso/sso-provider.ts';
import { Inbox } from '../harness/peers/inbox.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { execParley } from '../harness/cli.ts';

const PASSWORD = 'correct horse battery';

describe('signing in without a browser', () => {
  const provider = new SsoProvider();
  const inbox = new Inbox();
  const server = new ServerUnderTest();
  let url = '';

  before(async () => {
    await Promise.all([provider.start(), inbox.start()]);
    const port = String(await findFreePort());
    url = `http://localhost:${port}`;
    const address = { PARLEY_HTTP_PORT: port, PARLEY_PUBLIC_URL: url };
    await server.start({
      ...provider.settings,
      ...inbox.settings,
      ...address,
      PARLEY_OIDC_LINK: 'email',
    });
  });
  after(() => Promise.all([server.remove(), provider.stop(), inbox.stop()]));

  it('SSO creates an account with the name from the identity provider', async () => {
    provider.people.set('ada', { name: 'Ada Lund' });
    const auth = createAuth({ url });
    const { ticket, url: providerUrl } = await auth.beginProvider(`${url}/sign-in`);
    await auth.continueSignIn({ ticket, returnedUrl: await logInAtProvider(providerUrl, 'ada') });
    assert.match(JSON.stringify(await auth.askSignedIn('GET', '/v1/users/me')), /"Ada Lund"/);
  });

  it('parley user unlink lets another SSO identity link to the account, and locks out the old one', async () => {
    const signInAs = async (login: string, email: string): Promise<string> => {
      provider.people.set(login, { name: login, email });
      const auth = createAuth({ url });
      const { ticket, url: providerUrl } = await auth.beginProvider(`${url}/sign-in`);
      const returnedUrl = await logInAtProvider(providerUrl, login);
      await auth.continueSignIn({ ticket, returnedUrl });
      return ((await auth.askSignedIn('GET', '/v1/users/me')) as { userId: string }).userId;
    };
    const unlink = async (user: string): Promise<string> => {
      return (await execParley(['--data-dir', server.dataDir, 'user', 'unlink', user])).stderr;
    };
    const eli = await signInAs('eli', 'eli@harbour.example');
    const fin = await signInAs('fin', 'fin@harbour.example');
    assert.match(await unlink('eli'), /Removed the single sign-on link of eli/);
    assert.match(await unlink(eli), /had no single sign-on link/);
    assert.equal(await signInAs('eli.moved', 'eli@harbour.example'), eli);
    assert.notEqual(await signInAs('eli', 'eli@harbour.example'), eli);
    assert.equal(await signInAs('fin', 'other@harbour.example'), fin, 'other links stay');
  });

  it('a link sent to a confirmed e-mail address resets the password', async () => {
    const [auth, email] = [createAuth({ url }), 'bob@harbour.example'];
    const { userId } = await auth.signUp({ username: 'bob', password: PASSWORD });
    const { ticket } = (await auth.askSignedIn('PUT', '/v1/auth/email', {
      email,
      password: PASSWORD,
    })) as { ticket: string };
    const code = await inbox.waitForMail(email, /^ {4}(\d{6})\r?$/m);
    await auth.askSignedIn('POST', '/v1/auth/email:confirm', { ticket, code });
    const other = createAuth({ url });
    await other.forgotPassword({ account: email });
    const reset = await inbox.waitForMail(email, /new-password#(\S+)/);
    const user = await other.resetPassword({ ticket: reset, newPassword: 'eight long ropes' });
    assert.equal(user.userId, userId);
    await assert.rejects(other.logIn({ username: 'bob', password: PASSWORD }), {
      reason: 'LOGIN_FAILED',
    });
  });

  it('with 2FA the password alone does not sign in, and a recovery code completes it', async () => {
    const auth = createAuth({ url });
    await auth.signUp({ username: 'cyd', password: PASSWORD });
    const { ticket, secret } = (await auth.askSignedIn('POST', '/v1/auth/factors', {
      kind: 'totp',
      password: PASSWORD,
    })) as { ticket: string; secret: string };
    const { recoveryCodes } = (await auth.askSignedIn('POST', '/v1/auth/factors:add', {
      ticket,
      code: new TOTP({ secret }).generate(),
    })) as { recoveryCodes: [string] };
    const other = createAuth({ url });
    const step = await other
      .logIn({ username: 'cyd', password: PASSWORD })
      .then(() => undefined, wantedStep);
    assert.equal(step?.wants, 'second-factor');
    await other.continueSignIn({ ticket: step.ticket, code: recoveryCodes[0] });
    assert.equal((await signInWays(other).get()).recoveryCodesLeft, 9);
  });
});

/** Submits the provider's login and consent forms, and returns the URL that the provider redirects back to. */
async function logInAtProvider(start: string, login: string): Promise<string> {
  const cookies = new Map<string, string>();
  const prompts = ['login', 'consent'];
  let url = new URL(start);
  while (url.origin === new URL(start).origin) {
    const prompt = url.pathname.startsWith('/interaction/') ? prompts.shift() : undefined;
    const form = { method: 'POST', body: new URLSearchParams({ prompt: prompt ?? '', login }) };
    const response = await fetch(url, {
      redirect: 'manual',
      headers: { cookie: [...cookies.values()].join('; ') },
      ...(prompt === undefined ? {} : form),
    });
    for (const [pair = ''] of response.headers.getSetCookie().map((line) => line.split(';')))
      cookies.set(pair.split('=')[0] ?? '', pair);
    url = new URL(response.headers.get('location') ?? assert.fail(await response.text()), url);
  }
  return url.href;
}
