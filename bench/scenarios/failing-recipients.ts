/**
 * `failing-recipients`: compares the delay of pushes and emails on two servers, in alternating turns. On one server, the
 * mock services refuse every tenth user's device and address. Only the other users are measured, on both servers.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { startMockSmtp } from '../../core/testing/mock-smtp.ts';
import {
  call,
  createUsers,
  mapParallel,
  PASSWORD,
  type Account,
} from '../../tests/harness/users/accounts.ts';
import { Histogram } from '../load/histogram.ts';
import type { BenchOptions, Report } from '../options.ts';
import { startPushService } from '../../tests/harness/peers/push-service.ts';
import { toDirectTarget } from '../load/send-load.ts';
import { startServer } from '../load/server-process.ts';

const ROUTES = ['push', 'email'] as const;
type Route = (typeof ROUTES)[number];

/** A notification that takes longer counts as late, with the time that it has waited. */
const LATE_MS = 10_000;
const PUSH_FAILURES = [507, 429, 500];
const MAIL_FAILURES = [
  '554 5.7.1 Relay access denied',
  '550 5.1.1 User unknown',
  '452 4.2.2 Mailbox is full',
];

export async function runFailingRecipients({
  devices,
  rate,
  turns,
}: BenchOptions): Promise<Report> {
  const [healthy, failing] = [new Side(), new Side()];
  const sides = [healthy, failing];
  try {
    for (const side of sides) await side.start(devices);
    await Promise.all(sides.map((side) => side.runTurn(rate)));
    for (const side of sides) side.isMeasured = true;
    failing.isFailing = true;
    for (let turn = 0; turn < turns; turn++)
      for (const side of turn % 2 === 0 ? sides : sides.toReversed()) await side.runTurn(rate);
  } finally {
    await Promise.all(sides.map((side) => side.stop()));
  }
  return Object.fromEntries(
    ROUTES.map((route) => {
      const [healthyP99Ms, failingP99Ms] = sides.map((side) => side.delays[route].summary().p99);
      const p99Ratio = Number((Number(failingP99Ms) / Number(healthyP99Ms)).toFixed(2));
      const late = healthy.late[route] + failing.late[route];
      return [
        route,
        { healthyP99Ms, failingP99Ms, p99Ratio, refused: failing.refused[route], late },
      ];
    }),
  );
}

class Side {
  isFailing = false;
  isMeasured = false;
  readonly delays = { push: new Histogram(), email: new Histogram() };
  readonly refused = { push: 0, email: 0 };
  readonly late = { push: 0, email: 0 };
  /** The send time of each user's pending notification. */
  readonly #pending = { push: new Map<number, number>(), email: new Map<number, number>() };
  readonly #stops: (() => Promise<void> | void)[] = [];
  #users: readonly Account[] = [];
  #url = '';
  #turns = 0;

  async start(count: number): Promise<void> {
    const codes = new Map<number, string | undefined>();
    const smtp = await startMockSmtp({
      refuse: (mailbox) => this.#pickFailure('email', Number(mailbox), MAIL_FAILURES),
      onMail: (mailbox, content) => {
        codes.set(Number(mailbox), /Subject:.*?(\d{6,})/.exec(content)?.[1]);
        this.#record('email', Number(mailbox));
      },
    });
    const server = await startServer({
      PARLEY_PUSH_PRIVATE: 'on',
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_PUBLIC_URL: 'http://localhost',
      PARLEY_SMTP_URL: smtp.url,
      PARLEY_MAIL_FROM: 'chat@example.org',
      PARLEY_MAIL_NOTIFICATIONS: 'on',
      PARLEY_MAIL_NOTIFICATION_DELAY_MS: '1000',
    });
    this.#stops.push(
      () => server.stop(),
      () => smtp.stop(),
    );
    this.#url = server.url;
    this.#users = await createUsers(server.url, 'offline', count);
    await mapParallel(count, async (i) => {
      const address = { email: `${i}@example.org`, password: PASSWORD };
      const { ticket } = await this.#call(this.#users[i], 'PUT', '/v1/auth/email', address);
      await this.#call(this.#users[i], 'POST', '/v1/auth/email:confirm', {
        ticket,
        code: codes.get(i),
      });
    });
    this.#stops.push(
      await startPushService(server.url, this.#users, (i) => this.#record('push', i), {
        getFailureStatus: (i) => this.#pickFailure('push', i, PUSH_FAILURES),
      }),
    );
  }

  async stop(): Promise<void> {
    for (const stop of this.#stops) await stop();
  }

  /** Each turn has a new sender, so the failing devices collect unread conversations. */
  async runTurn(rate: number): Promise<void> {
    const [sender] = await createUsers(this.#url, `sender${this.#turns++}x`, 1);
    await Promise.all(
      this.#users.map(async (user, i) => {
        await sleep((i * 1000) / rate);
        if (i % 10 !== 0)
          for (const route of ROUTES) this.#pending[route].set(i, performance.now());
        const path = `/v1/conversations/${encodeURIComponent(toDirectTarget(user))}/messages`;
        const body = { message: { text: { body: 'hello' } } };
        await this.#call(sender, 'POST', path, { clientMessageId: crypto.randomUUID(), body });
      }),
    );
    const untilMs = performance.now() + LATE_MS;
    while (ROUTES.some((route) => this.#pending[route].size > 0) && performance.now() < untilMs)
      await sleep(50);
    for (const route of ROUTES) {
      this.late[route] += this.#pending[route].size;
      for (const user of this.#pending[route].keys()) this.#record(route, user);
    }
  }

  #pickFailure<T>(route: Route, user: number, failures: readonly T[]): T | undefined {
    if (!this.isFailing || user % 10 !== 0) return undefined;
    this.refused[route]++;
    return failures[user % failures.length];
  }

  #record(route: Route, user: number): void {
    const sentMs = this.#pending[route].get(user);
    this.#pending[route].delete(user);
    if (sentMs !== undefined && this.isMeasured)
      this.delays[route].add((performance.now() - sentMs) * 1000);
  }

  async #call(
    user: Account | undefined,
    method: string,
    path: string,
    body: object,
  ): Promise<Readonly<Record<string, unknown>>> {
    const response = await call(this.#url, method, path, { body, token: user?.accessToken ?? '' });
    if (response.status >= 300) throw new TypeError(`${path} failed: ${JSON.stringify(response)}`);
    return response.body;
  }
}
