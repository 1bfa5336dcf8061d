/** Summaries and suggested replies. They require the server's `assistant` feature and an unencrypted conversation. */
import { platformFetch } from '../../../../core/portable/platform-fetch.ts';
import type { Client } from '../client-interface.ts';
import { getEngine } from '../client.ts';
import type { WireError } from '../protocol/contract.ts';
import { ClientError, toClientError } from '../protocol/errors.ts';
import { requestJson } from '../protocol/rest-request.ts';

/** The destination of message text. Show it to the user before the first request. */
export interface AssistantInfo {
  readonly host: string;
  readonly model: string;
}

export interface AssistantRequest {
  readonly conversationId: string;
  readonly threadRoot?: number | undefined;
  /** The first message to read. For unread messages, pass the timeline's `newFrom`. Omit it for the latest messages. */
  readonly from?: number | undefined;
  /** Aborting cancels the model's request, and the call rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Receives the whole result so far. */
  readonly onProgress?: (result: AssistantResult) => void;
}

/** All text is untrusted model output. Never render it as HTML or Markdown. */
export interface AssistantResult {
  /** Text, and citations of messages in `sources`. */
  readonly summary: readonly ({ readonly text: string } | { readonly sequence: number })[];
  readonly replies: readonly string[];
  /** The sequence numbers of the messages that the model received. Empty if there was nothing to read. */
  readonly sources: readonly number[];
  /** True if older messages were omitted or long messages were shortened. */
  readonly inputTruncated: boolean;
  readonly outputTruncated: boolean;
  readonly done: boolean;
}

/** The server sends an event at least every five seconds. */
const SILENCE_MS_MAX = 30_000;

export async function getAssistantInfo(client: Client): Promise<AssistantInfo> {
  return (await requestJson('GET', '/v1/assistant', await getAccess(client))) as AssistantInfo;
}

/** Rejects with ClientError. If the model failed, `metadata.failure` names the cause. */
export function summarize(client: Client, request: AssistantRequest): Promise<AssistantResult> {
  return generate(client, '/v1/assistant/summary', request);
}

/** Returns up to three replies, and sends none of them. Fails like `summarize`. */
export function suggestReplies(
  client: Client,
  request: AssistantRequest,
): Promise<AssistantResult> {
  return generate(client, '/v1/assistant/replies', request);
}

async function getAccess(client: Client): Promise<{ url: string; token: string }> {
  const { account, connection, url } = getEngine(client);
  const { otherUrl } = connection;
  const { token } = await account.credential('start', otherUrl);
  return { url: (otherUrl ?? url).replace(/\/$/, ''), token };
}

async function generate(
  client: Client,
  path: string,
  request: AssistantRequest,
): Promise<AssistantResult> {
  const { conversationId, threadRoot, from, signal, onProgress } = request;
  const { url, token } = await getAccess(client);
  const { host } = getEngine(client);
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  if (signal?.aborted) abort();
  signal?.addEventListener('abort', abort);
  let cancelTimeout = host.after(SILENCE_MS_MAX, abort);
  try {
    const response = await platformFetch(url + path, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${token}`,
        accept: 'text/event-stream',
        'content-type': 'application/json',
      },
      body: JSON.stringify({ conversationId, threadRoot, from }),
      signal: controller.signal,
    });
    if (!response.ok) throw toClientError((await response.json()) as WireError);
    for await (const line of readLines(response)) {
      if (!line.startsWith('data:')) continue;
      cancelTimeout();
      cancelTimeout = host.after(SILENCE_MS_MAX, abort);
      const event = JSON.parse(line.slice('data:'.length)) as
        | AssistantResult
        | { error: WireError };
      if ('error' in event) throw toClientError(event.error);
      if (event.done) return event;
      onProgress?.(event);
    }
    throw new Error('the stream ended early');
  } catch (cause) {
    if (signal?.aborted) throw signal.reason;
    if (cause instanceof ClientError) throw cause;
    throw new ClientError('BACKEND_UNAVAILABLE', 'the connection to the server failed: try again', {
      cause,
    });
  } finally {
    cancelTimeout();
    signal?.removeEventListener('abort', abort);
    abort();
  }
}

async function* readLines(response: Response): AsyncGenerator<string> {
  const reader = response.body?.getReader();
  const decoder = new TextDecoder();
  let rest = '';
  for (let chunk = await reader?.read(); chunk?.done === false; chunk = await reader?.read()) {
    const lines = (rest + decoder.decode(chunk.value, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
}
