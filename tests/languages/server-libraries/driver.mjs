/** Runs one command against the installed Node library, and prints each result as a line of JSON. See driver.py. */
import { text } from 'node:stream/consumers';
import { createParley, ParleyError, verifySendHook, verifyWebhook } from '@parley/server';

const { url, token, method, request = {}, options, failAt } = JSON.parse(await text(process.stdin));
const print = (line) => process.stdout.write(`${JSON.stringify(line)}\n`);
const parley = createParley({ url, token });

async function verify({ isSendHook, ...signed }) {
  try {
    return isSendHook ? await verifySendHook(signed) : await verifyWebhook(signed);
  } catch (error) {
    if (!(error instanceof ParleyError)) throw error;
    return error.reason;
  }
}

async function run() {
  if (method === 'listMethods') return Object.keys(parley);
  if (method === 'verify') return Promise.all(request.cases.map(verify));
  if (method === 'consumeEvents') {
    const stop = new AbortController();
    process.once('SIGTERM', () => stop.abort());
    return parley.consumeEvents({ ...request, signal: stop.signal }, async (event) => {
      if (failAt && event.data.content === failAt) throw new ParleyError('HANDLER', 'failed');
      print({ event });
    });
  }
  if (method === 'uploadFile') request.data = Buffer.from(request.data);
  if (method === 'downloadFile') return [...(await parley.downloadFile(request, options))];
  if (!method.startsWith('iterate')) return parley[method](request, options);
  const pager = parley[method](request, options);
  const items = [];
  for await (const item of pager) items.push(item);
  return { items, incomplete: pager.incomplete };
}

try {
  print({ result: (await run()) ?? null });
} catch (error) {
  if (!(error instanceof ParleyError)) throw error;
  const failures = error.failures?.map(({ index, error: { reason } }) => [index, reason]);
  const { reason, message, retryable, retryAfterMs, requestId, idempotencyKey } = error;
  print({
    error: { reason, message, retryable, retryAfterMs, requestId, idempotencyKey, failures },
  });
}
