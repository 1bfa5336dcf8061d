/** Tests an application's push credentials on a separate connection. A test never removes a device's token. */
import type { ApplicationId } from '../../core/rules/application.ts';
import type { Clock } from '../../core/clock.ts';
import { fieldError, retryError } from '../../core/errors.ts';
import { encodeId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { PushTestResult } from '../../proto/gen/parley/server/v1/server_pb.ts';
import type { Application } from '../accounts/applications/contract.ts';
import { toRawId } from './candidates.ts';
import type { MobileProvider, PushResult, PushTarget } from './contract.ts';
import { TEST_MESSAGE } from './notice-text.ts';
import { createOwnProvider, type PushUrls } from './providers/own-provider.ts';

/** Each test connects from the address that all applications share. */
const TESTS_PER_MINUTE = 10;
const UNUSED_TOKENS = { apns: '0'.repeat(64), fcm: 'unused' } as const;
const TOKEN_REJECTED = /BadDeviceToken|INVALID_ARGUMENT|Unregistered/i;

// biome-ignore format: one row per response
const PROBLEMS: readonly (readonly [RegExp, string])[] = [
  [/InvalidProviderToken/, 'Apple rejected the key: check that apns.key, keyId and teamId belong together, and that the key is not revoked'],
  [/ExpiredProviderToken/, "Apple rejected the request's time: ask the operator to check the server's clock"],
  [/BadEnvironment/, "the key is for Apple's other environment: change apns.sandbox, or use another key"],
  [/Topic/, "the key or the device belongs to another app: set apns.topic to your app's bundle ID"],
  [/BadDeviceToken/, 'Apple does not know the device in this environment: set apns.sandbox for development builds only'],
  [/no access token: 40/, 'Google rejected the key: generate a new private key for the service account, and set fcm.serviceAccount'],
  [/SENDER_ID_MISMATCH/, "the device belongs to another Firebase project: use a service account of the project in the app's google-services.json"],
  [/PERMISSION_DENIED|NOT_FOUND/, 'the service account cannot send for its project: enable the Firebase Cloud Messaging API, and allow the account to use it'],
  [/Unregistered|ExpiredToken|INVALID_ARGUMENT/i, "the device's token is not valid: register the device again"],
  [/^(no access token: )?(429|5\d\d)/, 'the push service is throttling or unavailable: try again later'],
  [/^4\d\d/, "the push service rejected the request: look up the response in the service's documentation"],
];
const UNREACHABLE =
  'the server cannot reach the push service: ask the operator to check its firewall and outbound proxy';

export class CredentialTester {
  readonly #urls: PushUrls;
  readonly #clock: Clock;
  readonly #counts = new Map<ApplicationId, number>();
  #resetMs = -Infinity;

  constructor(urls: PushUrls, clock: Clock) {
    this.#urls = urls;
    this.#clock = clock;
  }

  /** Without `devices`, sends to a token that no device has, and expects the service to reject only that token. */
  async test(
    application: Application,
    devices?: readonly PushTarget[],
  ): Promise<Plain<PushTestResult>[]> {
    const names = (['apns', 'fcm'] as const).filter((name) => application[name] !== undefined);
    if (names.length === 0)
      throw fieldError('apns', 'the application has no push credentials: set apns or fcm first');
    const targets =
      devices?.filter(
        (one) => one.application === application.id && names.some((name) => name === one.provider),
      ) ?? names.map(createUnusedTarget);
    if (targets.length === 0)
      throw fieldError(
        'user',
        `user has no device that your app registered for ${names.join(' or ')}: register one, or omit user`,
      );
    this.#count(application.id);
    const results = names.map(async (name) => {
      const provider = await createOwnProvider(name, application, this.#urls);
      if (provider === undefined) return [];
      const sends = targets
        .filter((target) => target.provider === name)
        .map(async (target) => toTestResult(target, await provider.send(target, TEST_MESSAGE)));
      try {
        return await Promise.all(sends);
      } finally {
        await provider.stop();
      }
    });
    return (await Promise.all(results)).flat();
  }

  #count(id: ApplicationId): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#resetMs) {
      this.#counts.clear();
      this.#resetMs = nowMs + 60_000;
    }
    const count = (this.#counts.get(id) ?? 0) + 1;
    this.#counts.set(id, count);
    if (count <= TESTS_PER_MINUTE) return;
    const message = `push credentials can be tested ${TESTS_PER_MINUTE} times per minute: try again later`;
    throw retryError('RATE_LIMITED', message, Math.ceil(this.#resetMs - nowMs));
  }
}

function createUnusedTarget(provider: MobileProvider): PushTarget {
  return { device: '', provider, token: UNUSED_TOKENS[provider], preview: 'none' };
}

function toTestResult(
  { provider, device }: PushTarget,
  { is, text }: PushResult,
): Plain<PushTestResult> {
  const accepted = is === 'taken' || (device === '' && TOKEN_REJECTED.test(text));
  return {
    provider,
    deviceId: device && encodeId('dev', toRawId(device)),
    accepted,
    response: text,
    problem: accepted ? '' : (PROBLEMS.find(([pattern]) => pattern.test(text))?.[1] ?? UNREACHABLE),
  };
}
