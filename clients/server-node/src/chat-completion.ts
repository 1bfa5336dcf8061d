/** Reads a model's answer from an OpenAI-compatible endpoint. */

export interface ChatCompletionOptions {
  /** The API's base URL, which usually ends with `/v1`. */
  readonly url: string;
  readonly apiKey?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface Chunk {
  readonly error?: unknown;
  readonly choices?: readonly { readonly delta?: { readonly content?: Content } }[];
}

/** Mistral's reasoning models send an array of parts. */
type Content = string | null | readonly { readonly type: string; readonly text?: string }[];

const IDLE_TIMEOUT_MS = 300_000;
const VISIBLE = /[^\s\p{Cc}\p{Cf}]/u;

/** Yields the answer's text, and an empty string for other progress. `request` has the API's `model`, `messages` and so on. */
export async function* streamChatCompletion(
  request: object,
  { url, apiKey = '', signal }: ChatCompletionOptions,
): AsyncIterable<string> {
  const ended = new AbortController();
  const startTimer = (): ReturnType<typeof setTimeout> =>
    setTimeout(
      () => ended.abort(new Error('The model timed out after five minutes without a token')),
      IDLE_TIMEOUT_MS,
    );
  let timer = startTimer();
  try {
    const response = await fetch(`${url}/chat/completions`, {
      method: 'POST',
      headers: { authorization: `Bearer ${apiKey}`, 'content-type': 'application/json' },
      body: JSON.stringify({ ...request, stream: true }),
      signal: AbortSignal.any([ended.signal, signal ?? ended.signal]),
    });
    if (!response.ok || /json|html/.test(response.headers.get('content-type') ?? ''))
      throw new Error(`HTTP ${response.status}: ${await response.text()}`);
    let hasText = false;
    let lastChoice: object | undefined;
    for await (const line of readLines(response)) {
      // Older versions of llama.cpp use this nonstandard field.
      if (line.startsWith('error:')) throw new Error(`The model reported an ${line}`);
      // A keep-alive comment is progress for the consumer, but does not postpone the timeout.
      if (line.startsWith(':')) yield '';
      if (!/^data: ?\{/.test(line)) continue;
      const { error, choices } = JSON.parse(line.slice('data:'.length)) as Chunk;
      if (error) throw new Error(`The model reported an error: ${line}`);
      const text = getText(choices?.[0]?.delta?.content);
      hasText ||= VISIBLE.test(text);
      if (choices?.[0]) {
        lastChoice = choices[0];
        clearTimeout(timer);
        timer = startTimer();
      }
      yield text;
    }
    if (!hasText)
      throw new Error(
        `The model sent no text; check its context size and token limit. Last choice: ${JSON.stringify(lastChoice ?? null)}`,
      );
  } finally {
    clearTimeout(timer);
    ended.abort();
  }
}

function getText(content: Content | undefined): string {
  if (typeof content === 'string') return content;
  return (content ?? []).map(({ type, text }) => (type === 'text' ? text : '')).join('');
}

async function* readLines({ body }: Response): AsyncIterable<string> {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let next = await reader?.read(); next?.done === false; next = await reader?.read()) {
    const lines = (rest + next.value).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
  yield rest;
}
