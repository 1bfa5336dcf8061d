/** A node's webhook service (services/backend/webhooks). Handles the node's share of deliveries and provides the operator API. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApplicationId } from '../../../core/application.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { Logger, MetricSample } from '../../../core/observe.ts';
import type { Fields } from '../../../proto/codec.ts';
import type * as pb from '../../../proto/gen/parley/admin/v1/admin_pb.ts';
import type { ApplicationDirectory } from '../../accounts/applications/contract.ts';
import { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import type { Topics } from '../events/topics.ts';
import { Database } from '../../../platform/database/database.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import type { KeyWrap } from '../../accounts/identity/ports.ts';
import { REAL_NETWORK } from '../../../platform/outbound/public-address.ts';
import { PublicFetch } from '../../../platform/outbound/public-fetch.ts';
import { ApplicationFanout } from './application-fanout.ts';
import { ApplicationSenders } from './application-senders.ts';
import type { Webhook } from './contract.ts';
import { describeWebhook, WebhookAdminService } from './webhook-admin.ts';
import { WebhookClient } from './webhook-client.ts';
import { WebhookTables } from './webhook-tables.ts';
import { SLOTS, WebhookWorker } from './webhook-worker.ts';
import { REAL_CLOCK, REAL_RANDOM, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import type { AdminHandlers } from '../../../platform/service/admin-calls.ts';
import type { WorkProbe } from '../../../platform/database/work-probe.ts';
import { SCHEMA } from './webhook-schema.ts';

export type WebhookHandlers = Pick<
  AdminHandlers,
  | 'addWebhook'
  | 'listWebhooks'
  | 'removeWebhook'
  | 'testWebhook'
  | 'rotateWebhook'
  | 'resumeWebhook'
  | 'listWebhookDeliveries'
  | 'replayWebhook'
>;

interface WebhooksOptions {
  readonly target: DatabaseTarget;
  readonly keyWrap: KeyWrap;
  readonly topics: Topics;
  readonly applications: ApplicationDirectory;
  readonly allowsPrivate: boolean;
  /** A cluster-wide unique name for this node. */
  readonly worker: string;
  /** If true, this node sends webhooks only when no dedicated node is available. */
  readonly isHelper: boolean;
  readonly probe: WorkProbe;
  readonly log: Logger;
}

const STOP_MS = 1_000;

export class Webhooks implements WebhookHandlers {
  readonly #applications: ApplicationDirectory;
  readonly #tables: WebhookTables;
  readonly #publicFetch: PublicFetch;
  readonly #service: WebhookAdminService;
  readonly #worker: WebhookWorker;
  #prepared: Promise<void> | undefined;

  /** Starts sending on construction. */
  constructor(options: WebhooksOptions) {
    const { target, keyWrap, topics, allowsPrivate, worker, isHelper, probe, log } = options;
    const database = new Database({ target, poolMax: 3 });
    const rules = { ...REAL_NETWORK, allowsPrivate, setting: 'PARLEY_WEBHOOK_PRIVATE' };
    this.#tables = new WebhookTables(database, keyWrap);
    this.#applications = options.applications;
    // The senders limit their own requests. A limit per host would let stalled webhooks block others on the same host.
    this.#publicFetch = new PublicFetch({ ...rules, socketsPerHostMax: Infinity });
    const post = new WebhookClient({ outside: this.#publicFetch, clock: REAL_CLOCK });
    const senders = new ApplicationSenders({
      findWebhook: async (webhookId) => {
        const webhook = await this.#tables.find(webhookId);
        if (webhook?.application === undefined) return undefined;
        return (await this.#applications.find(webhook.application)) && webhook;
      },
      createSender: (webhook) => this.#worker.createSender(webhook),
    });
    const fanout = new ApplicationFanout({
      ledger: this.#tables,
      topics,
      senders,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
      log,
    });
    const shared = { topics, post, fanout, clock: REAL_CLOCK };
    this.#service = new WebhookAdminService({ ...shared, tables: this.#tables, rules });
    this.#worker = new WebhookWorker({
      ...shared,
      ledger: this.#tables,
      whenConfigured: probe.whenExists(`${SCHEMA}.webhooks`),
      positions: new SharedPositions({
        ...{ database, consumer: 'webhooks', worker, isHelper },
        shards: SLOTS,
      }),
      ...{ timers: REAL_TIMERS, random: REAL_RANDOM, log },
    });
    this.#worker.start();
  }

  async stop(): Promise<void> {
    const ended = this.#worker.stop();
    await Promise.race([ended, sleep(STOP_MS, undefined, { ref: false })]);
    // In-flight requests fail now, and their events are redelivered later.
    this.#publicFetch.stop();
    await Promise.race([ended, sleep(STOP_MS, undefined, { ref: false })]);
    await Promise.race([this.#tables.stop(), sleep(STOP_MS, undefined, { ref: false })]);
  }

  metrics(): readonly MetricSample[] {
    return this.#worker.metrics();
  }

  /** Removes the webhooks of a deleted application. A worker then deletes their deliveries. */
  async removeApplication(application: ApplicationId): Promise<void> {
    await this.open();
    await this.#tables.markApplicationRemoved(application);
  }

  async redactErasedUser(userId: string): Promise<void> {
    await this.open();
    await this.#tables.redactErasedUser(userId);
  }

  readonly addWebhook: WebhookHandlers['addWebhook'] = async (request) => {
    const application = await this.#findApplication(request.application);
    const { webhook, secret } = await (await this.open()).add({ ...request, application });
    return { webhook: this.#toApiWebhook(webhook), secret };
  };

  readonly listWebhooks: WebhookHandlers['listWebhooks'] = async ({ application }) => {
    const webhooks = await (await this.open()).list(await this.#findApplication(application));
    return { webhooks: webhooks.map((one) => this.#toApiWebhook(one)) };
  };

  readonly removeWebhook: WebhookHandlers['removeWebhook'] = async ({ webhookId }) =>
    this.#toApiWebhook(await (await this.open()).remove(webhookId));

  readonly testWebhook: WebhookHandlers['testWebhook'] = async ({ webhookId }) => {
    const { isTaken, text, tookMs } = await (await this.open()).test(webhookId);
    return { taken: isTaken, answer: text, tookMs };
  };

  readonly rotateWebhook: WebhookHandlers['rotateWebhook'] = async ({ webhookId }) =>
    (await this.open()).rotate(webhookId);

  readonly resumeWebhook: WebhookHandlers['resumeWebhook'] = async ({ webhookId }) => {
    const { webhook, changed } = await (await this.open()).resume(webhookId);
    return { webhook: this.#toApiWebhook(webhook), changed };
  };

  readonly listWebhookDeliveries: WebhookHandlers['listWebhookDeliveries'] = async (wanted) =>
    (await this.open()).listDeliveries(wanted);

  readonly replayWebhook: WebhookHandlers['replayWebhook'] = async (request) => {
    const { webhookId, eventId, sinceTimeMs } = request;
    return { deliveries: await (await this.open()).replay(webhookId, eventId, sinceTimeMs) };
  };

  /** A failure is not cached, so the next call retries. */
  async open(): Promise<WebhookAdminService> {
    this.#prepared ??= this.#tables.prepare().catch((thrown: unknown) => {
      this.#prepared = undefined;
      throw thrown instanceof ParleyError
        ? thrown
        : new ParleyError(
            'BACKEND_UNAVAILABLE',
            'webhooks are temporarily unavailable',
            {},
            { cause: thrown },
          );
    });
    await this.#prepared;
    return this.#service;
  }

  /** Returns undefined for an empty name. */
  async #findApplication(name: string): Promise<ApplicationId | undefined> {
    if (name === '') return undefined;
    const found = await this.#applications.find(name);
    if (found !== undefined) return found.id;
    const message = 'there is no application with this name: run "app list" to see applications';
    throw new ParleyError('BAD_FIELD', message, { field: 'application' });
  }

  #toApiWebhook(webhook: Webhook): Fields<pb.Webhook> {
    const { application: id } = webhook;
    const application = id === undefined ? '' : (this.#applications.get(id)?.name ?? '(deleted)');
    return { ...describeWebhook(webhook), application };
  }
}
