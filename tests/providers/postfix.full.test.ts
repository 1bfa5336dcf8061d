// @requires postfix openssl root
// @covers services/accounts/identity/sign-in/smtp-mailer
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { ParleyError } from '../../core/errors.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { SmtpMailer } from '../../services/accounts/identity/sign-in/smtp-mailer.ts';
import { PostfixUnderTest } from './postfix-under-test.ts';

const SETTINGS = { from: 'Parley <chat@chat.example>', publicUrl: 'https://chat.example' };

describe('email through Postfix', () => {
  const postfix = new PostfixUnderTest({
    usual: [],
    strict: [
      'smtpd_tls_security_level=encrypt',
      'smtpd_helo_restrictions=check_helo_access inline:{chat.example=OK}, reject',
    ],
    noRelay: ['mynetworks=', 'smtpd_relay_restrictions=reject_unauth_destination'],
    badSender: ['smtpd_sender_restrictions=reject'],
    unknownSender: ['smtpd_reject_unlisted_sender=yes'],
    implicitTls: ['smtpd_tls_wrappermode=yes'],
  });
  before(() => postfix.start());
  after(() => postfix.remove());

  /** Returns the error reason (or `sent` on success), followed by the log output. */
  async function send(address: string, to: string, settings = {}): Promise<string> {
    const lines: string[] = [];
    const record = (...line: unknown[]): void => void lines.push(JSON.stringify(line));
    const log = { ...NOOP_LOGGER, info: record, warn: record };
    const outcome = await new SmtpMailer(
      { ...SETTINGS, url: `smtp://${address}`, ...settings },
      log,
    )
      .send({ to, subject: 'Invitation', text: `Hello through ${address}` })
      .then(
        () => 'sent',
        ({ reason }: ParleyError) => reason,
      );
    assert.ok(!lines.join().includes(to), 'the log has no recipient');
    return [outcome, ...lines].join(' ');
  }

  it('uses STARTTLS with a self-signed certificate on loopback, and greets with the public host name', async () => {
    for (const address of [postfix.getAddress('usual'), postfix.getAddress('strict')]) {
      assert.equal(await send(address, 'ada@example.org'), 'sent');
      assert.ok(postfix.readQueue().includes(`Hello through ${address}`));
    }
    assert.match(postfix.readQueue(), /Received: from chat\.example .*using TLS/s);
  });

  it('blames the address only if the recipient does not exist', async () => {
    assert.match(
      await send(postfix.getAddress('usual'), 'nobody@example.org'),
      /^BAD_FIELD .*550 5\.1\.1.*User unknown/,
    );
  });

  it('logs a rejected relay, sender or greeting with the reply and the fix', async () => {
    const to = 'ada@example.org';
    const outcomes = [
      [
        await send(postfix.getAddress('noRelay'), 'bo@other.example'),
        /Relay access denied.*credentials/,
      ],
      [
        await send(postfix.getAddress('badSender'), to),
        /Sender address rejected.*PARLEY_MAIL_FROM/,
      ],
      [
        await send(postfix.getAddress('unknownSender'), to, { from: 'chat@example.org' }),
        /550 5\.1\.0.*Sender address rejected.*PARLEY_MAIL_FROM/,
      ],
      [
        await send(postfix.getAddress('strict'), to, { publicUrl: 'https://other.example' }),
        /Helo command rejected.*PARLEY_PUBLIC_URL/,
      ],
    ] as const;
    for (const [outcome, expected] of outcomes) {
      assert.match(outcome, /^BACKEND_UNAVAILABLE /);
      assert.match(outcome, expected);
    }
  });

  it('accepts a self-signed certificate from another host only if the host is listed', async () => {
    // This short form reaches Postfix, but does not count as loopback.
    const address = postfix.getAddress('usual').replace('127.0.0.1', '127.1');
    assert.match(
      await send(address, 'ada@example.org'),
      /^BACKEND_UNAVAILABLE .*not trusted.*NODE_EXTRA_CA_CERTS.*PARLEY_CLEARTEXT_HOSTS/,
    );
    assert.equal(await send(address, 'ada@example.org', { cleartextHosts: ['*'] }), 'sent');
  });

  it('reports TLS problems in the handshake check', async () => {
    const check = async (url: string): Promise<string> =>
      Object.values(
        (await new SmtpMailer({ ...SETTINGS, url }, NOOP_LOGGER).check()) ?? ['ok'],
      ).join('; ');
    assert.equal(await check(`smtp://${postfix.getAddress('usual')}`), 'ok');
    assert.match(
      await check(`smtps://${postfix.getAddress('implicitTls')}`),
      /certificate is not trusted.*NODE_EXTRA_CA_CERTS/,
    );
    assert.match(await check(`smtps://${postfix.getAddress('usual')}`), /TLS handshake failed/);
  });
});
