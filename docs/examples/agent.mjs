import { createParley } from '@parley/server';
const { CHAT_URL, CHAT_TOKEN, MODEL_URL, MODEL_KEY = '', MODEL } = process.env;
const parley = createParley({ url: CHAT_URL, token: CHAT_TOKEN });

async function* generate(messages, stopped) {
  try {
    const response = await fetch(`${MODEL_URL}/chat/completions`, {
      method: 'POST',
      headers: { authorization: `Bearer ${MODEL_KEY}`, 'content-type': 'application/json' },
      body: JSON.stringify({ model: MODEL, messages, stream: true }),
      signal: AbortSignal.any([stopped, AbortSignal.timeout(300_000)]),
    });
    if (!response.ok || /json|html/.test(response.headers.get('content-type')))
      throw new Error(`HTTP ${response.status}: ${await response.text()}`);
    let lines = [''];
    for await (const text of response.body.pipeThrough(new TextDecoderStream())) {
      lines = (lines.at(-1) + text).split('\n');
      for (const line of lines.slice(0, -1).filter((one) => /^data: ?\{/.test(one))) {
        const { error, choices } = JSON.parse(line.slice(5));
        if (error) throw new Error(JSON.stringify(error));
        yield choices?.[0]?.delta?.content;
      }
    }
  } catch (error) {
    if (!stopped.aborted) console.error('The model failed:', error);
    yield '\n\nSorry, something went wrong. Please ask again.';
  }
}

await parley.upsertUser({ id: 'agent', name: 'Agent' });
const consumer = { topic: 'message-events', group: 'agent', member: crypto.randomUUID() };
await parley.consumeEvents(consumer, async ({ type, eventId, key, data }) => {
  if (type !== 'message_sent' || !data.content || data.senderExternalId === 'agent') return;
  const recipients = [data.receiverExternalId, ...JSON.parse(data.mentionExternalIds ?? '[]')];
  if (!recipients.includes('agent') || data.writtenTimeMs) return; // Skips imported history too.
  const reply = { conversation: `parley:${key}`, threadRoot: Number(data.threadRoot ?? 0) };
  const tokens = (stopped) => generate([{ role: 'user', content: data.content }], stopped);
  const sent = parley.streamMessage({ ...reply, sender: 'agent', idempotencyKey: eventId }, tokens);
  await sent.catch((error) => (error.retryable ? Promise.reject(error) : console.error(error)));
});
