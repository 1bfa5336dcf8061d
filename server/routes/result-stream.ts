/** Streams a result as server-sent events. Each event replaces the previous one, so nothing queues up for a slow client. */
import { setTimeout as sleep } from 'node:timers/promises';
import { toParleyError } from '../../core/errors.ts';
import type { HttpResponse } from '../../gateways/http/exchange.ts';
import type { AssistantResult } from '../../services/team/assistant/contract.ts';

const TICK_MS = 100;
/** An unchanged result is repeated this often, so that proxies keep the response open while the model is silent. */
const KEEPALIVE_TICKS = 50;

export function streamResult(
  result: Promise<AssistantResult>,
  getPartial: () => AssistantResult,
): HttpResponse {
  const lastEvent = result.catch((thrown: unknown) => {
    const { reason, message, details: metadata } = toParleyError(thrown);
    return { error: { reason, message, metadata } };
  });
  return {
    status: 200,
    headers: {
      'content-type': 'text/event-stream',
      'cache-control': 'no-store, no-transform',
      // nginx would otherwise buffer the response.
      'x-accel-buffering': 'no',
    },
    body: encodeEvents(lastEvent, getPartial),
  };
}

async function* encodeEvents(
  lastEvent: Promise<object>,
  getPartial: () => object,
): AsyncGenerator<Uint8Array> {
  let previous = '';
  let last: object | undefined;
  for (let tick = 0; last === undefined; tick++) {
    last = await Promise.race([lastEvent, sleep(TICK_MS, undefined)]);
    const event = `data: ${JSON.stringify(last ?? getPartial())}\n\n`;
    if (event !== previous || tick % KEEPALIVE_TICKS === 0) yield Buffer.from(event);
    previous = event;
  }
}
