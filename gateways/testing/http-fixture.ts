/** Test helper: the HTTP router on top of a running gateway. Requests are passed in directly, without listening on a port. */
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { ConnectService } from '../connect/connect-service.ts';
import type { Admission } from '../../api/admission/admission.ts';
import type { HttpResponse } from '../http/exchange.ts';
import { HttpRouter } from '../http/http-router.ts';
import { LongPoll } from '../long-poll/long-poll.ts';
import type { ConnectionLimits } from '../../api/validation/limits.ts';
import { JsonCalls } from '../rest/calls.ts';
import { IncomingHooks } from '../rest/hooks/incoming-hooks.ts';
import { FailedUpgradeHandler } from '../rest/failed-upgrades.ts';
import { RestService } from '../rest/rest.ts';
import { Sessions } from '../live/sessions/sessions.ts';
import { StaticFiles } from '../rest/static-files.ts';
import type { OperatorPort, ServerApiPort } from '../../api/routines/ports.ts';
import { ServerRestService } from '../rest/server-api.ts';
import { createGatewayAdmission, unavailable } from './test-admission.ts';
import { buildRequest, type RequestOptions } from './http-request.ts';
import { runGateway, type RunningGateway } from './running-gateway.ts';
import type { TestUser } from './fake-identity.ts';

export interface Reply {
  readonly status: number;
  readonly headers: Headers;
  readonly json: Record<string, unknown>;
  readonly text: string;
}

export class HttpFixture {
  running!: RunningGateway;
  router!: HttpRouter;
  url: string = 'http://parley';
  readonly warnings: string[] = [];
  /** Increase this to move the gateway's monotonic clock forward. */
  aheadMs = 0;
  /** Accepts every token, unless a test replaces it. */
  verifyServiceToken: (token: string) => Promise<readonly string[]> = () =>
    Promise.resolve(['notify', 'events:read']);
  /** Set these two before calling `open`. */
  serverApi: ServerApiPort = { authorizeServerCall: unavailable, handleServerCall: unavailable };
  operators: OperatorPort = { authorizeOperatorCall: unavailable, handleOperatorCall: unavailable };
  admission!: Admission;

  open(limits: Partial<ConnectionLimits> = {}, dir?: string): Promise<void> {
    this.warnings.length = 0;
    const log = { ...NOOP_LOGGER, warn: (message: string) => void this.warnings.push(message) };
    this.aheadMs = 0;
    const clock = {
      nowMs: () => REAL_CLOCK.nowMs(),
      monotonicMs: () => REAL_CLOCK.monotonicMs() + this.aheadMs,
    };
    this.running = runGateway(limits, clock, log);
    const { gateway, identity, origins, addresses } = this.running;
    const admission = createGatewayAdmission(this.running, {
      verifyToken: async (token) => ({
        scopes: await this.verifyServiceToken(token),
        application: 0,
      }),
      serverApi: this.serverApi,
    });
    this.admission = admission;
    const rest = new RestService({
      runner: gateway.runner,
      surroundings: gateway.surroundings,
      admission,
      identity,
      media: gateway.media,
      webSocketUrl: () => 'ws://127.0.0.1:9001/v1/ws',
      getUrl: (host) => `http://${host}`,
      listGateways: (host) => [
        { url: `http://${host}`, region: 'local', load: 0, draining: false },
        { url: 'https://far.example', region: 'far', load: 0, draining: false },
      ],
    });
    const { runner, surroundings: context } = gateway;
    const sessions = new Sessions({ gateway, verifier: identity, timers: REAL_TIMERS });
    const connect = new ConnectService({
      ...{ runner, surroundings: context, admission, sessions, log },
      isReady: () => gateway.isReady,
      timers: REAL_TIMERS,
      operators: this.operators,
    });
    const hooks = new IncomingHooks({
      wallMs: () => context.wallMs(),
      ...{ calls: new JsonCalls(runner, context, admission), admission },
      isEnabled: () => true,
    });
    this.router = new HttpRouter({
      services: [
        new FailedUpgradeHandler(REAL_CLOCK, log),
        new LongPoll(sessions, admission),
        new ServerRestService(admission),
        hooks,
        rest,
        connect,
      ],
      pages:
        dir === undefined
          ? undefined
          : new StaticFiles({ dir, connectSources: () => ['ws://127.0.0.1:9001'] }),
      origins,
      addresses,
      clock: REAL_CLOCK,
      log,
    });
    return Promise.resolve();
  }

  /** Starts a fresh HTTP router and creates the given number of user accounts. */
  async createUsers(count: number): Promise<TestUser[]> {
    await this.open();
    return Array.from({ length: count }, (_, i) => this.running.identity.person(`user${i}`));
  }

  /** Sends a direct message from one user to another. Returns the conversation ID. */
  async sendDirect(from: TestUser, to: TestUser, body: string): Promise<string> {
    const { json } = await this.request(`POST /v1/conversations/direct:${to.userId}/messages`, {
      token: from.token,
      body: { body: { message: { text: { body } } } },
    });
    return String(json['conversationId']);
  }

  /** Returns the conversation's latest sequence number, or 0 if nothing has been written to it. */
  async getHeadSeq(conversationId: string, user: TestUser): Promise<number> {
    const { json } = await this.request(`GET /v1/conversations/${conversationId}`, user);
    return Number(json['head'] ?? 0);
  }

  /** `line` is the method and request target, such as `GET /v1/meta`. */
  async request(line: string, options: RequestOptions = {}): Promise<Reply> {
    let finish = (): void => undefined;
    const finished = new Promise<void>((resolve) => (finish = resolve));
    const onFinished = (done: () => void): void => void finished.then(done);
    try {
      const response = await this.router.handle({ ...buildRequest(line, options), onFinished });
      return toReply(response, await readBodyText(response, line.startsWith('HEAD ')));
    } finally {
      finish();
    }
  }

  async end(): Promise<void> {
    await this.running.gateway.stop();
  }
}

function toReply({ status, headers }: HttpResponse, text: string): Reply {
  const isJson = (headers?.['content-type'] ?? '').includes('json');
  const json = isJson && text !== '' ? (JSON.parse(text) as Record<string, unknown>) : {};
  return { status, headers: new Headers(headers), json, text };
}

async function readBodyText({ body }: HttpResponse, isHead: boolean): Promise<string> {
  if (body === undefined || isHead) return '';
  if (typeof body === 'string') return body;
  if (body instanceof Uint8Array) return Buffer.from(body).toString();
  const chunks: Uint8Array[] = [];
  for await (const chunk of body) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}
