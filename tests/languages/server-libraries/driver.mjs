/** Runs each line of input as a command against the installed Node library, and prints each result as a line of JSON. See driver.py. */
import { createInterface } from 'node:readline';
import { createParley, ParleyError, verifySendHook, verifyWebhook } from '@parley/server';

const print = (line) => process.stdout.write(`${JSON.stringify(line)}\n`);
const decodeData = (key, value) =>
  key === 'data' && typeof value === 'string' ? Buffer.from(value, 'base64') : value;

async function verify({ isSendHook, ...signed }) {
  try {
    return isSendHook ? await verifySendHook(signed) : await verifyWebhook(signed);
  } catch (error) {
    if (!(error instanceof ParleyError)) throw error;
    return error.reason;
  }
}

async function run({ url, token, method, request = {}, options, failAt }) {
  const parley = createParley({ url, token });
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
  if (method === 'streamMessage') {
    const { tokens, ...target } = request;
    return (await parley.streamMessage(target, tokens)).status;
  }
  if (method === 'downloadFile')
    return Buffer.from(await parley.downloadFile(request, options)).toString('base64');
  if (!method.startsWith('iterate')) return parley[method](request, options);
  const pager = parley[method](request, options);
  const items = [];
  for await (const item of pager) items.push(item);
  return { items, incomplete: pager.incomplete };
}

for await (const line of createInterface(process.stdin))
  try {
    print({ result: (await run(JSON.parse(line, decodeData))) ?? null });
  } catch (error) {
    if (!(error instanceof ParleyError)) throw error;
    const failures = error.failures?.map(({ index, error: { reason } }) => [index, reason]);
    const { reason, message, retryable, retryAfterMs, requestId, idempotencyKey } = error;
    print({
      error: { reason, message, retryable, retryAfterMs, requestId, idempotencyKey, failures },
    });
  }
