/** Lets a backend manage its own application's webhooks. */
import type { ApplicationId } from '../../../core/rules/application.ts';
import { ParleyError, retryError } from '../../../core/errors.ts';
import { describeWebhook, type WebhookAdminService } from '../webhooks/webhook-admin.ts';
import type { ServerCallContext, ServerHandlers } from './contract.ts';

/** Returns undefined until the node's workers have started. */
export type GetWebhooks = () => { open(): Promise<WebhookAdminService> } | undefined;

export function createWebhookHandlers(getWebhooks: GetWebhooks) {
  /** A test can wait ten seconds, and must not use up the calls that other applications need. */
  const testing = new Set<ApplicationId>();
  const open = async (): Promise<WebhookAdminService> => {
    const webhooks = getWebhooks();
    if (webhooks !== undefined) return webhooks.open();
    throw new ParleyError('BACKEND_UNAVAILABLE', 'the server is starting: try again in a moment');
  };
  const authorize = async (id: string, call: ServerCallContext): Promise<WebhookAdminService> => {
    const service = await open();
    await service.requireWebhook(id, call.application.id);
    call.addTarget(id);
    return service;
  };
  return {
    createWebhook: async ({ url, topics }, call) => {
      call.requireScope('messages:read');
      const application = call.application.id;
      const { webhook, secret } = await (await open()).add({ url, topics, from: '', application });
      call.addTarget(webhook.id);
      return { webhook: describeWebhook(webhook), secret };
    },
    listWebhooks: async (_, call) => ({
      webhooks: (await (await open()).list(call.application.id)).map(describeWebhook),
    }),
    deleteWebhook: async ({ webhookId }, call) =>
      describeWebhook(await (await authorize(webhookId, call)).remove(webhookId)),
    testWebhook: async ({ webhookId }, call) => {
      const service = await authorize(webhookId, call);
      const { id } = call.application;
      if (testing.has(id))
        throw retryError(
          'RATE_LIMITED',
          'another webhook test is in progress: wait for its result',
        );
      testing.add(id);
      const { isTaken, text, tookMs } = await service
        .test(webhookId)
        .finally(() => testing.delete(id));
      return { accepted: isTaken, response: text, durationMs: tookMs };
    },
    rotateWebhook: async ({ webhookId }, call) => ({
      secret: (await (await authorize(webhookId, call)).rotate(webhookId)).secret,
    }),
    resumeWebhook: async ({ webhookId }, call) =>
      describeWebhook((await (await authorize(webhookId, call)).resume(webhookId)).webhook),
    replayWebhook: async ({ webhookId, eventId, sinceTimeMs }, call) => ({
      deliveries: await (await authorize(webhookId, call)).replay(webhookId, eventId, sinceTimeMs),
    }),
  } satisfies Partial<ServerHandlers>;
}
