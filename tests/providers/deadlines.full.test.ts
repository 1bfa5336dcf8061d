// @covers platform/outbound services/push/providers
/** Checks that every outbound client times out if a server accepts the connection but never completes a response. */
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { trace } from '@opentelemetry/api';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { withSilentListener } from '../../core/testing/silent-listener.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { openRedis } from '../../platform/redis/redis-connection.ts';
import { diagnoseRedisError } from '../../platform/redis/redis-errors.ts';
import { startTelemetry } from '../../server/monitoring/telemetry.ts';
import { Database } from '../../platform/database/database.ts';
import { OpenIdProvider } from '../../services/accounts/identity/sign-in/sso/open-id.ts';
import { SmtpMailer } from '../../services/accounts/identity/sign-in/smtp-mailer.ts';
import { parseKafkaUrl } from '../../platform/outbound/kafka-url.ts';
import { checkKafka, TcpProducer } from '../../services/backend/kafka/tcp-producer.ts';
import { REAL_NETWORK } from '../../platform/outbound/public-address.ts';
import { PublicFetch } from '../../platform/outbound/public-fetch.ts';
import { KafkaBrokers } from '../../storage-engine/log-engines/kafka-brokers.ts';
import { PostgresPrimary } from '../../storage-engine/log-engines/postgres-primary.ts';

const DEADLINE_MS = 100;
const NO_RESPONSE = /no response/;

/** Sends `head`, then one byte at a time, which defeats an idle timeout. */
const trickle =
  (head: string) =>
  (socket: Socket): void => {
    socket.write(head);
    const timer = setInterval(() => socket.write(' '), 10);
    socket.on('close', () => clearInterval(timer));
  };
const sendEndlessBody = (socket: Socket): void =>
  void socket.once('data', () =>
    trickle('HTTP/1.1 200 OK\r\ncontent-type: application/json\r\n\r\n')(socket),
  );

describe('deadlines of outbound calls', () => {
  it('OpenID Connect', async () => {
    for (const begin of [undefined, sendEndlessBody])
      await withSilentListener(async ({ address }) => {
        const provider = new OpenIdProvider(
          {
            ...{ issuer: `http://${address}`, clientId: 'a', clientSecret: '', clientAuth: 'auto' },
            ...{ groupsClaim: '', trustedEmailDomains: [], deadlineMs: DEADLINE_MS },
          },
          NOOP_LOGGER,
          { nowMs: () => 0 },
        );
        const page = provider.page('http://localhost/', { state: 's', nonce: 'n', verifier: 'v' });
        await assert.rejects(page, { reason: 'BACKEND_UNAVAILABLE' });
        assert.match(provider.failure?.cause ?? '', NO_RESPONSE);
      }, begin);
  });

  it('SMTP', async () => {
    for (const [scheme, begin] of [
      ['smtp', undefined],
      ['smtps', undefined],
      ['smtp', trickle('220 mail.example ESMTP\r\n250-')],
    ] as const)
      await withSilentListener(async ({ address, openConnections }) => {
        const settings = { from: 'chat@example.org', publicUrl: 'https://chat.example.org' };
        const url = `${scheme}://${address}`;
        const mailer = new SmtpMailer({ ...settings, url, deadlineMs: DEADLINE_MS }, NOOP_LOGGER);
        const sending = mailer.send({ to: 'ada@example.org', subject: 's', text: 't' });
        await assert.rejects(sending, { reason: 'BACKEND_UNAVAILABLE' });
        assert.match((await mailer.check())?.cause ?? '', NO_RESPONSE);
        await waitFor(() => openConnections() === 0);
      }, begin);
  });

  it('PostgreSQL, before and after the login', async () => {
    // AuthenticationOk and ReadyForQuery.
    const loggedIn = Buffer.from('5200000008000000005a0000000549', 'hex');
    const logIn = (socket: Socket): void => void socket.once('data', () => socket.write(loggedIn));
    for (const begin of [undefined, logIn])
      await withSilentListener(async ({ address }) => {
        const database = new Database({
          ...{ target: { url: `postgres://parley@${address}/parley?sslmode=disable` }, poolMax: 1 },
          ...{ queryDeadlineMs: DEADLINE_MS, connectDeadlineMs: DEADLINE_MS },
        });
        await assert.rejects(database.query({ name: 'one', text: 'select 1' }, []), NO_RESPONSE);
        await assert.rejects(
          database.shortSession((session) => session.run('begin')),
          NO_RESPONSE,
        );
        await database.stop();
      }, begin);
  });

  it('Redis', async () => {
    for (const scheme of ['redis://', 'redis://:secret@', 'rediss://'])
      await withSilentListener(async ({ address }) => {
        const opening = openRedis(`${scheme}${address}`, () => undefined, DEADLINE_MS);
        const { cause } = await opening.then(() => assert.fail('connected'), diagnoseRedisError);
        assert.match(cause, NO_RESPONSE);
      });
  });

  it('Kafka', async () => {
    for (const scheme of ['kafka://', 'kafka://user:secret@', 'kafkas://'])
      await withSilentListener(async ({ address }) => {
        const target = parseKafkaUrl(`${scheme}${address}`);
        const producer = new TcpProducer(target, DEADLINE_MS);
        const sending = producer.send([{ topic: 't', key: 'k', value: 'v', headers: {} }]);
        await assert.rejects(sending, NO_RESPONSE);
        await producer.stop();
        assert.match((await checkKafka(target, DEADLINE_MS))?.cause ?? '', NO_RESPONSE);
      });
  });

  it('the HTTP client of webhooks, bots, the send hook and link previews', async () => {
    for (const [scheme, begin] of [
      ['http', undefined],
      ['https', undefined],
      ['http', sendEndlessBody],
    ] as const)
      await withSilentListener(async ({ address, openConnections }) => {
        const outside = new PublicFetch({ ...REAL_NETWORK, allowsPrivate: true });
        const limits = { bytesMax: 1_000_000, deadlineMs: DEADLINE_MS };
        const fetching = outside.fetch({
          url: `${scheme}://${address}`,
          method: 'POST',
          ...limits,
        });
        await assert.rejects(fetching, { reason: 'DEADLINE' });
        await waitFor(() => openConnections() === 0);
        outside.stop();
      }, begin);
  });

  // These deadlines are constants of several seconds, so the three cases run concurrently.
  it('the log engines and the OTLP exporter', () =>
    withSilentListener(async ({ address }) => {
      const postgres = new PostgresPrimary({
        hosts: [{ connectionString: `postgres://parley@${address}/parley?sslmode=disable` }],
        check: () => Promise.resolve(),
      });
      const kafka = new KafkaBrokers({ brokers: [address], security: {} });
      await Promise.all([
        assert.rejects(postgres.query('read', { text: 'select 1' }), /timeout/),
        assert.rejects(
          kafka.retry(() => kafka.getController()),
          /timed out/,
        ),
        exportSpan(address),
      ]);
      kafka.close();
      await postgres.close();
    }));
});

/** Resolves when the exporter has logged its timeout. */
async function exportSpan(address: string): Promise<void> {
  const env = {
    OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `http://${address}/v1/traces`,
    OTEL_EXPORTER_OTLP_TRACES_TIMEOUT: String(DEADLINE_MS),
    OTEL_TRACES_SAMPLER: 'always_on',
  };
  const warnings: string[] = [];
  const warn = (...line: unknown[]): void => void warnings.push(JSON.stringify(line));
  // The exporter reads the process's environment.
  Object.assign(process.env, env);
  const stop = await startTelemetry('test', { ...NOOP_LOGGER, warn }, env);
  try {
    trace.getTracer('test').startSpan('span').end();
    await waitFor(
      () => /timed out/i.test(warnings.join()),
      () => `a timeout in ${warnings.join()}`,
      {
        timeoutMs: 60_000,
      },
    );
  } finally {
    await stop();
    trace.disable();
    for (const name of Object.keys(env)) Reflect.deleteProperty(process.env, name);
  }
}
