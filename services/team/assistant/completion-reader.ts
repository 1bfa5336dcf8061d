/** Parses the body of a chat completion response as it arrives. */
import { createParser } from 'eventsource-parser';
import { ModelError, parseErrorResponse } from './model-errors.ts';

export interface Completion {
  /** All content so far. */
  readonly text: string;
  readonly isTruncated: boolean;
}

const RESPONSE_BYTES_MAX = 8 * 1024 * 1024;
/** Limits the content, one event, and a body that is not a stream. */
const TEXT_LENGTH_MAX = 128 * 1024;

/** Throws ModelError unless the body holds a finished completion. */
export async function* readCompletion(
  status: number,
  body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<Completion> {
  const events: string[] = [];
  const parser = createParser({ onEvent: ({ data }) => data !== '' && events.push(data) });
  const decoder = new TextDecoder();
  let bytes = 0;
  let sinceEvent = '';
  let text: string | undefined;
  for await (const chunk of body) {
    const decoded = decoder.decode(chunk, { stream: true });
    bytes += chunk.length;
    sinceEvent += decoded;
    if (status === 200) parser.feed(decoded);
    for (const data of events.splice(0)) {
      if (data === '[DONE]') {
        if (text === undefined || /^error:/m.test(sinceEvent)) throw explainBody(sinceEvent);
        return;
      }
      const choice = parseChoice(data);
      sinceEvent = decoded;
      if (choice === undefined) continue;
      text = (text ?? '') + choice.text;
      if (text.length > TEXT_LENGTH_MAX) throw new ModelError('invalid');
      yield { text, isTruncated: choice.isTruncated };
      if (choice.isLast) return;
    }
    if (bytes > RESPONSE_BYTES_MAX || sinceEvent.length - decoded.length > TEXT_LENGTH_MAX) break;
  }
  if (status !== 200) throw parseErrorResponse(status, sinceEvent);
  // Some proxies ignore `stream` and return the whole completion.
  const whole = text === undefined && /^\s*\{/.test(sinceEvent) && parseChoice(sinceEvent);
  if (!whole) throw explainBody(sinceEvent);
  yield whole;
}

/** Recognizes an `error:` field, which is not part of the SSE standard. */
function explainBody(body: string): ModelError {
  const error = /^error:.*/m.exec(body);
  return error === null ? new ModelError('invalid') : parseErrorResponse(200, error[0]);
}

/** Returns undefined for a chunk without choices, which carries usage or content filter results. */
function parseChoice(data: string): (Completion & { readonly isLast: boolean }) | undefined {
  let chunk: unknown;
  try {
    chunk = JSON.parse(data);
  } catch {
    throw new ModelError('invalid');
  }
  if (getField(chunk, 'error') || getField(chunk, 'object') === 'error')
    throw parseErrorResponse(200, data);
  const choice = getField(getField(chunk, 'choices'), '0');
  if (choice === undefined) return undefined;
  const delta = getField(choice, 'delta') ?? getField(choice, 'message');
  const finish = getField(choice, 'finish_reason');
  if (finish === 'content_filter' || getField(delta, 'refusal')) throw new ModelError('filtered');
  if (finish === 'error' || finish === 'abort') throw new ModelError('unavailable');
  const text = parseContent(getField(delta, 'content') ?? '');
  return { text, isTruncated: finish === 'length', isLast: Boolean(finish) };
}

/** Mistral's reasoning models send an array of `thinking` and `text` parts. */
function parseContent(content: unknown): string {
  const texts = Array.isArray(content)
    ? content
        .filter((part) => getField(part, 'type') === 'text')
        .map((part) => getField(part, 'text'))
    : [content];
  if (!texts.every((text) => typeof text === 'string')) throw new ModelError('invalid');
  return texts.join('');
}

function getField(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null ? Reflect.get(value, name) : undefined;
}
