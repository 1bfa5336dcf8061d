/** Admin operations on webhooks. Repeating an operation has no effect and reports that it was already done. */
import type { Clock } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import { newId, parseId } from '../../core/ids.ts';
import type { Topics } from '../events/topics.ts';
import { validateUrl, type AddressRules } from '../outbound/public-address.ts';
import type { AttemptResult, KeyedWebhook, Webhook } from './contract.ts';
import { generateSecret, formatSecret } from '../outbound/signature.ts';
import { buildBody, type WebhookClient } from './webhook-client.ts';
import { getGroupName } from './webhook-runner.ts';
import type { DeliveriesQuery, ListedDelivery, WebhookTables } from './webhook-tables.ts';

interface WebhookAdminOptions {
  readonly tables: WebhookTables;
  readonly topics: Pick<Topics, 'list' | 'read'>;
  readonly post: WebhookClient;
  readonly rules: Pick<AddressRules, 'allowsPrivate'>;
  readonly clock: Clock;
}

/** The number of webhooks is limited because each one reads its topics independently. */
const WEBHOOKS_MAX = 100;
const URL_CHARS_MAX = 2_000;
const FORMER_SECRET_MS = 24 * 3600 * 1000;
const PAGE_MAX = 500;

export class WebhookAdminService {
  readonly #options: WebhookAdminOptions;

  constructor(options: WebhookAdminOptions) {
    this.#options = options;
  }

  async add(request: {
    readonly url: string;
    readonly topics: readonly string[];
    /** The start position, as for a topic reader: '' or `earliest`. */
    readonly from: string;
  }): Promise<{ readonly webhook: Webhook; readonly secret: string }> {
    const { tables, topics: known, rules, clock } = this.#options;
    const { url, from } = request;
    const fault = url.length > URL_CHARS_MAX ? 'it is too long' : validateUrl(url, rules);
    if (fault !== undefined)
      throw new ParleyError('BAD_FIELD', `invalid URL: ${fault}`, { field: 'url' });
    const topics = [...new Set(request.topics)];
    const other = topics.find((topic) => !known.list().includes(topic));
    if (topics.length === 0 || other !== undefined)
      throw new ParleyError(
        'TOPIC_UNKNOWN',
        `invalid topic (${other ?? 'none given'}): valid topics are ${known.list().join(', ')}`,
      );
    if ((await this.#listActive()).length >= WEBHOOKS_MAX)
      throw new ParleyError(
        'QUOTA_EXCEEDED',
        `the limit of ${WEBHOOKS_MAX} webhooks has been reached`,
      );
    const createTimeMs = clock.nowMs();
    const id = newId('whk', createTimeMs);
    // Pin the webhook's start position in each topic now, regardless of when a worker starts reading.
    for (const topic of topics) await known.read(topic, getGroupName(id), 0, { from });
    const secret = generateSecret();
    await tables.insert({ id, url, topics, createTimeMs }, secret);
    return { webhook: await this.#requireWebhook(id), secret: formatSecret(secret) };
  }

  list(): Promise<readonly Webhook[]> {
    return this.#listActive();
  }

  async remove(webhookId: string): Promise<Webhook> {
    const webhook = await this.#requireWebhook(webhookId);
    await this.#options.tables.markRemoved(webhookId);
    return webhook;
  }

  /** Sends a `test` event immediately, even if the webhook is paused. */
  async test(webhookId: string): Promise<AttemptResult> {
    const { tables, post, clock } = this.#options;
    const webhook = await this.#requireWebhook(webhookId);
    const timeMs = clock.nowMs();
    const event = {
      ...{ eventId: newId('evt', timeMs), topic: '', type: 'test', key: webhookId },
      ...{ timeMs, data: {} },
    };
    await tables.add(webhook, [event], timeMs, false);
    const answer = await post.send(webhook, { eventId: event.eventId, body: buildBody(event) });
    await tables.settleEvent(webhookId, event.eventId, answer);
    return answer;
  }

  /** Creates a new secret. Requests are also signed with the previous secret for one day. */
  async rotate(
    webhookId: string,
  ): Promise<{ readonly secret: string; readonly formerUntilTimeMs: number }> {
    const { tables, clock } = this.#options;
    await this.#requireWebhook(webhookId);
    const secret = generateSecret();
    const formerUntilTimeMs = clock.nowMs() + FORMER_SECRET_MS;
    await tables.rotate(webhookId, secret, formerUntilTimeMs);
    return { secret: formatSecret(secret), formerUntilTimeMs };
  }

  async resume(
    webhookId: string,
  ): Promise<{ readonly webhook: Webhook; readonly changed: boolean }> {
    const { pausedMs } = await this.#requireWebhook(webhookId);
    if (pausedMs !== undefined) await this.#options.tables.resume(webhookId);
    return { webhook: await this.#requireWebhook(webhookId), changed: pausedMs !== undefined };
  }

  async listDeliveries(
    wanted: DeliveriesQuery,
  ): Promise<{ readonly deliveries: readonly ListedDelivery[]; readonly hasMore: boolean }> {
    await this.#requireWebhook(wanted.webhookId);
    const limit = wanted.limit > 0 ? Math.min(wanted.limit, PAGE_MAX) : PAGE_MAX;
    const found = await this.#options.tables.list({ ...wanted, limit: limit + 1 });
    return { deliveries: found.slice(0, limit), hasMore: found.length > limit };
  }

  /**
   * Replays a single event, or all events since the given time if the ID is empty. Returns the number of events that
   * will be resent.
   */
  async replay(webhookId: string, eventId: string, sinceMs: number): Promise<number> {
    const { tables, clock } = this.#options;
    await this.#requireWebhook(webhookId);
    if ((eventId === '') === sinceMs <= 0)
      throw new ParleyError('BAD_FIELD', 'specify either an event or a time', { field: 'eventId' });
    const which = eventId === '' ? { sinceMs } : { eventId };
    const count = await tables.replay(webhookId, which, clock.nowMs());
    if (count === 0 && eventId !== '')
      throw new ParleyError('BAD_FIELD', 'this webhook had no such event in the last three days', {
        field: 'eventId',
      });
    return count;
  }

  async #listActive(): Promise<readonly KeyedWebhook[]> {
    return (await this.#options.tables.listWebhooks()).filter(({ isRemoved }) => !isRemoved);
  }

  async #requireWebhook(webhookId: string): Promise<KeyedWebhook> {
    parseId('whk', webhookId, 'webhookId');
    const found = (await this.#listActive()).find(({ id }) => id === webhookId);
    if (found !== undefined) return found;
    throw new ParleyError(
      'BAD_FIELD',
      'there is no webhook with this id: run "webhook list" to see webhooks',
      {
        field: 'webhookId',
      },
    );
  }
}
