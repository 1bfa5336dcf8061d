/** An agent that takes its tokens from the test, and prints the outcome of each answer. See replica.py. */
import { once } from 'node:events';
import { get } from 'node:http';
import { createInterface } from 'node:readline';
import { createParley } from '@parley/server';

const [url, token, modelUrl, member] = process.argv.slice(2);
const parley = createParley({ url, token });

async function* generate(question, signal) {
  const request = get(`${modelUrl}/${member}/${question}`, { signal }).on('error', () => undefined);
  const [response] = await once(request, 'response');
  for await (const line of createInterface(response).on('error', () => undefined))
    yield JSON.parse(line);
}

const consumer = { topic: 'message-events', group: 'agent', member, progressTimeoutMs: 5000 };
await parley.consumeEvents(consumer, async ({ type, eventId, data }) => {
  if (type !== 'message_sent' || data.senderExternalId !== 'ana') return;
  const request = {
    conversation: data.conversationKey,
    threadRoot: Number(data.threadRoot ?? 0),
    sender: 'agent',
    idempotencyKey: eventId,
  };
  const { status, reason } = await parley
    .streamMessage(request, (signal) => generate(data.content, signal))
    .catch((error) => error);
  process.stdout.write(`${data.content} ${status ?? reason}\n`);
});
