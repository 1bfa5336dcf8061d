/**
 * A strict stand-in for OpenAI's chat completions API, following the request and chunk types in OpenAI's Python library.
 * It rejects every field that Parley has no reason to send, including tools.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

interface ChatRequest {
  readonly model?: string;
  readonly stream?: boolean;
  readonly messages?: readonly { readonly role: string; readonly content: string }[];
  readonly reasoning_effort?: string;
  readonly max_tokens?: number;
  readonly max_completion_tokens?: number;
}

export const MODEL = 'test-model';
export const API_KEY = 'sk-test-key';
const FIELDS = [
  'model',
  'stream',
  'messages',
  'max_tokens',
  'max_completion_tokens',
  'reasoning_effort',
];
const ROLES = ['developer', 'system', 'user', 'assistant'];

export function encodeChunk(delta: object, finish: string | null = null): string {
  const choices = [{ index: 0, delta, logprobs: null, finish_reason: finish }];
  const chunk = { id: 'chatcmpl-1', object: 'chat.completion.chunk', created: 1, model: MODEL };
  return `data: ${JSON.stringify({ ...chunk, choices })}\n\n`;
}

export function encodeStream(text: string): string {
  const deltas = [
    { role: 'assistant', content: '', refusal: null },
    ...Array.from(text, (content) => ({ content })),
  ];
  return `${deltas.map((delta) => encodeChunk(delta)).join('')}${encodeChunk({}, 'stop')}data: [DONE]\n\n`;
}

function encodeCompletion(content: string): string {
  const choices = [{ index: 0, message: { role: 'assistant', content }, finish_reason: 'stop' }];
  return JSON.stringify({ id: 'chatcmpl-1', object: 'chat.completion', model: MODEL, choices });
}

export class FakeOpenAi {
  url = '';
  /** The text to stream, or a handler for valid requests. */
  respond: string | ((response: ServerResponse) => void) = 'OK';
  isReasoningModel = false;
  /** If false, only requests without streaming succeed, as for an unverified organization. */
  allowsStreaming = true;
  promptLengthMax: number = Infinity;
  /** The last message of the latest request. */
  prompt = '';
  reasoningEffort: string | undefined;
  requestCount = 0;
  openCount = 0;
  readonly #server = createServer((request, response) => {
    this.#handle(request, response).catch(() => response.destroy());
  });

  get settings(): Record<string, string> {
    return {
      PARLEY_ASSISTANT_URL: this.url,
      PARLEY_ASSISTANT_MODEL: MODEL,
      PARLEY_ASSISTANT_API_KEY: API_KEY,
    };
  }

  async start(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    this.url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  stop(): void {
    this.#server.close().closeAllConnections();
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = (await json(request)) as ChatRequest;
    this.prompt = body.messages?.at(-1)?.content ?? '';
    this.reasoningEffort = body.reasoning_effort;
    this.requestCount++;
    this.openCount++;
    response.on('close', () => this.openCount--);
    const [status = 200, message] = this.#validate(request, body) ?? [];
    response.statusCode = status;
    response.setHeader('content-type', status === 200 ? 'text/event-stream' : 'application/json');
    const error = { message, type: 'invalid_request_error', param: null, code: null };
    if (status !== 200) response.end(JSON.stringify({ error }));
    else if (typeof this.respond === 'string')
      response.end(
        body.stream === true ? encodeStream(this.respond) : encodeCompletion(this.respond),
      );
    else this.respond(response);
  }

  #validate(
    { method, url, headers }: IncomingMessage,
    body: ChatRequest,
  ): [number, string] | undefined {
    if (method !== 'POST' || url !== '/v1/chat/completions') return [404, 'Invalid URL'];
    if (headers.authorization !== `Bearer ${API_KEY}`)
      return [401, `Incorrect API key provided: ${headers.authorization}`];
    if (headers['content-type'] !== 'application/json') return [400, 'Expected JSON'];
    if (body.model !== MODEL) return [404, 'The model does not exist'];
    const { messages = [], stream } = body;
    const limits = [body.max_tokens, body.max_completion_tokens].filter((n) => n !== undefined);
    const checks = [
      Object.keys(body).every((field) => FIELDS.includes(field)),
      stream === true || !this.allowsStreaming,
      messages.length > 0,
      messages.every(({ role, content }) => ROLES.includes(role) && typeof content === 'string'),
      limits.length === 1 && limits.every((n) => Number.isInteger(n) && n > 0),
    ];
    if (checks.includes(false)) return [400, 'Invalid request'];
    if (this.isReasoningModel && 'max_tokens' in body)
      return [
        400,
        "Unsupported parameter: 'max_tokens' is not supported with this model. Use 'max_completion_tokens' instead.",
      ];
    if (stream === true && !this.allowsStreaming)
      return [400, 'Your organization must be verified to stream this model.'];
    if (this.prompt.length > this.promptLengthMax)
      return [400, "This model's maximum context length is 256 tokens."];
    return undefined;
  }
}
