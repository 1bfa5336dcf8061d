/** `parley webhook …`: manages the URLs that receive signed events. */
import { Command } from 'commander';
import type { Plain } from '../proto/codec.ts';
import type { Webhook, WebhookDelivery } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import { ask, listAll, listCommand, tell, timeIn, withJson } from './asking.ts';
import type { JsonOption, ListOptions } from './asking.ts';
import { counted, minuteOf, momentOf, out, say, table } from './output.ts';

const WEBHOOK = 'webhook ID from "webhook list"';

export function webhookCommand(): Command {
  const webhook = new Command('webhook').description(
    'manage webhooks, which receive signed events',
  );
  webhook.addCommand(add());
  webhook.addCommand(list());
  webhook.addCommand(remove());
  webhook.addCommand(test());
  webhook.addCommand(rotate());
  webhook.addCommand(resume());
  webhook.addCommand(deliveries());
  webhook.addCommand(replay());
  return webhook;
}

function add(): Command {
  const command = new Command('add')
    .description('add a webhook for the given topics; the signing secret is shown only once')
    .argument('<url>', 'URL that receives the events')
    .requiredOption(
      '--topic <topic...>',
      'topics to subscribe to: message-events, notification-events, …',
    )
    .option('--from <earliest>', 'start with the oldest retained events instead of new events');
  return withJson(command).action(
    async (url: string, { topic, from = '', ...options }: JsonOption & Wanted) => {
      const topics = topic.flatMap((each) => each.split(','));
      const answer = await ask(command, (admin) => admin.addWebhook({ url, topics, from }));
      tell(options, answer, () => {
        out(answer.secret);
        say(
          `Webhook ${answer.webhook?.webhookId}. Configure the receiver with the secret, which is not shown again.\nRun "parley webhook test ${answer.webhook?.webhookId}" to test it.`,
        );
      });
    },
  );
}

function list(): Command {
  const command = new Command('list').description('list webhooks and their status');
  return withJson(command).action(async (options: JsonOption) => {
    const { webhooks } = await ask(command, (admin) => admin.listWebhooks({}));
    tell(options, webhooks, () => {
      if (webhooks.length === 0) return say('No webhooks found.');
      const rows = webhooks.map((one) => [
        one.webhookId,
        stateOf(one),
        one.topics.join(','),
        one.url,
      ]);
      out(table(['webhook', 'state', 'topics', 'url'], rows));
      for (const { webhookId, pauseReason } of webhooks)
        if (pauseReason !== '')
          say(
            `${webhookId} is paused: ${pauseReason}. Run "parley webhook resume ${webhookId}" to resume it.`,
          );
    });
  });
}

function remove(): Command {
  const command = new Command('remove')
    .description('remove a webhook and its delivery history')
    .argument('<webhook-id>', WEBHOOK);
  return withJson(command).action(async (webhookId: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.removeWebhook({ webhookId }));
    tell(options, answer, () => say(`Webhook ${webhookId} (${answer.url}) is removed.`));
  });
}

function test(): Command {
  const command = new Command('test')
    .description('send a test event and show the response')
    .argument('<webhook-id>', WEBHOOK);
  return withJson(command).action(async (webhookId: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.testWebhook({ webhookId }));
    const { taken, answer: text, tookMs } = answer;
    tell(options, answer, () =>
      say(`${taken ? 'Accepted' : 'Not accepted'}: ${text}, after ${tookMs} ms.`),
    );
    if (!taken) process.exitCode = 1;
  });
}

function rotate(): Command {
  const command = new Command('rotate')
    .description(
      'rotate the signing secret; requests are also signed with the old secret for one day',
    )
    .argument('<webhook-id>', WEBHOOK);
  return withJson(command).action(async (webhookId: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.rotateWebhook({ webhookId }));
    tell(options, answer, () => {
      out(answer.secret);
      say(`The previous secret remains valid until ${momentOf(answer.formerUntilTimeMs)}.`);
    });
  });
}

function resume(): Command {
  const command = new Command('resume')
    .description('resume a paused webhook from where it stopped')
    .argument('<webhook-id>', WEBHOOK);
  return withJson(command).action(async (webhookId: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.resumeWebhook({ webhookId }));
    tell(options, answer, () =>
      say(`Webhook ${webhookId} ${answer.changed ? 'has resumed' : 'was not paused'}.`),
    );
  });
}

function deliveries(): Command {
  const command = listCommand(
    new Command('deliveries')
      .description('list deliveries from the last three days, newest first')
      .argument('<webhook-id>', WEBHOOK)
      .option('--untaken', 'list only deliveries that the receiver has not accepted'),
    'event-id',
  );
  return command.action(
    async (
      webhookId: string,
      { untaken: onlyUntaken = false, ...options }: ListOptions & { untaken?: boolean },
    ) => {
      const found = await ask(command, (admin) =>
        listAll(
          options,
          async (page) => {
            const asked = { ...page, webhookId, onlyUntaken };
            const answer = await admin.listWebhookDeliveries(asked);
            return { items: answer.deliveries, hasMore: answer.hasMore };
          },
          ({ eventId }) => eventId,
        ),
      );
      tell(options, found, () => {
        if (found.length === 0) say('No deliveries found.');
        else out(table(['event', 'time (UTC)', 'type', 'state', 'response'], found.map(rowOf)));
      });
    },
  );
}

function replay(): Command {
  const command = new Command('replay')
    .description('resend one event, or all events since a given time')
    .argument('<webhook-id>', WEBHOOK)
    .option('--event <event-id>', 'event ID from "webhook deliveries"')
    .option('--since <time>', 'start time, such as 2030-01-31T08:00Z', timeIn);
  return withJson(command).action(
    async (
      webhookId: string,
      { event: eventId = '', since = 0, ...options }: JsonOption & Replayed,
    ) => {
      const asked = { webhookId, eventId, sinceTimeMs: since };
      const answer = await ask(command, (admin) => admin.replayWebhook(asked));
      tell(options, answer, () => say(`${counted(answer.deliveries, 'event')} will be resent.`));
    },
  );
}

interface Wanted {
  readonly topic: string[];
  readonly from?: string;
}

interface Replayed {
  readonly event?: string;
  readonly since?: number;
}

function stateOf({ pauseTimeMs, failingTimeMs }: Plain<Webhook>): string {
  if (pauseTimeMs > 0) return `paused ${minuteOf(pauseTimeMs)}`;
  return failingTimeMs > 0 ? `failing since ${minuteOf(failingTimeMs)}` : 'healthy';
}

function rowOf(one: Plain<WebhookDelivery>): readonly string[] {
  const { eventId, timeMs, type, state, tries, dueTimeMs, answer, tookMs } = one;
  const next = dueTimeMs > 0 && tries > 0 ? `, retry ${minuteOf(dueTimeMs)}` : '';
  const took = tries > 0 ? `${answer}, ${tookMs} ms` : '';
  return [eventId, minuteOf(timeMs), type, state + next, took];
}
