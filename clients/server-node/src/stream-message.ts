/** Shows tokens as a live preview, and then stores them as a message. */
import type { Commit } from '../../../proto/gen/parley/client/v1/messages_pb.ts';
import { ServerService } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { ParleyError } from './errors.ts';
import type { Output } from './messages.ts';
import { Preview } from './preview.ts';
import { findProgress, type Progress } from './progress.ts';
import { callWithRetries, type ParleyOptions } from './retries.ts';
import { MARKDOWN_MAX, splitMarkdown } from '../../../core/portable/markup/split-markdown.ts';
import {
  dropHalfCharacter,
  dropInvalidCharacters,
} from '../../../core/portable/text/streamed-text.ts';

export interface StreamRequest {
  readonly conversation?: string | undefined;
  readonly recipient?: string | undefined;
  readonly sender?: string | undefined;
  readonly threadRoot?: number | undefined;
  /** Use the `eventId` of the question, so that replicas store one answer and tokens count as progress. */
  readonly idempotencyKey?: string | undefined;
}

type Token = string | null | undefined;
type Tokens = Iterable<Token> | AsyncIterable<Token>;

/** Pieces of Markdown. A function receives a signal that is aborted when no more tokens are needed. */
export type TokenSource = Tokens | ((signal: AbortSignal) => Tokens | Promise<Tokens>);

export interface StreamResult {
  /** `stopped` if a reader stopped the answer, or `duplicate` if a message with its key was already stored. */
  readonly status: 'complete' | 'stopped' | 'duplicate';
  /** One for each stored message. An empty answer has none, and a long answer has several. */
  readonly commits: readonly Output<Commit>[];
}

export class MessageStream {
  readonly #client: ParleyOptions;
  readonly #request: StreamRequest;
  readonly #key: string;
  readonly #progress: readonly Progress[];
  readonly #commits: Output<Commit>[] = [];
  /** Its reason is a status or an error. */
  readonly #ended = new AbortController();
  #isDuplicate = false;
  #preview: Preview;

  constructor(client: ParleyOptions, request: StreamRequest) {
    this.#client = client;
    this.#request = request;
    this.#key = request.idempotencyKey || crypto.randomUUID();
    this.#progress = findProgress(this.#key);
    this.#preview = this.#createPreview();
  }

  async run(source: TokenSource): Promise<StreamResult> {
    const { signal } = this.#ended;
    try {
      await this.#preview.open();
      for await (const token of readUntilAborted(source, signal)) await this.#append(token);
      const status: unknown = signal.aborted ? signal.reason : 'complete';
      if (status !== 'complete' && status !== 'stopped' && status !== 'duplicate') throw status;
      await this.#store(dropHalfCharacter(this.#preview.markdown));
      return { status: this.#isDuplicate ? 'duplicate' : status, commits: this.#commits };
    } catch (error) {
      await this.#preview.withdraw();
      throw error;
    }
  }

  async #append(token: Token): Promise<void> {
    if (typeof (token ?? '') !== 'string')
      throw new ParleyError(
        'BAD_OPTION',
        "each token must be a string; yield the text of the model's chunks",
      );
    for (const progress of this.#progress) progress.record();
    let markdown = dropInvalidCharacters(this.#preview.markdown + (token ?? ''));
    if (markdown.length <= MARKDOWN_MAX) return void (this.#preview.markdown = markdown);
    while (markdown.length > MARKDOWN_MAX) {
      const [head, rest] = splitMarkdown(markdown);
      await this.#store(head);
      if (this.#isDuplicate) return;
      markdown = rest;
    }
    this.#preview = this.#createPreview();
    this.#preview.markdown = markdown;
    await this.#preview.open();
  }

  async #store(markdown: string): Promise<void> {
    await this.#preview.close();
    if (this.#isDuplicate) return;
    if (markdown.trim() === '') return this.#preview.withdraw();
    // Retrying here keeps the text. The consumer's own retry would run the handler, and so the model, again.
    const waitToRetry = this.#progress.findLast((one) => one.waitToRetry)?.waitToRetry;
    for (;;) {
      try {
        return void this.#commits.push((await this.#send(markdown)) as Output<Commit>);
      } catch (error) {
        if (error instanceof ParleyError && error.reason === 'IDEMPOTENCY_CONFLICT')
          return this.#end('duplicate');
        if (!(await waitToRetry?.(error))) throw error;
      }
    }
  }

  #send(markdown: string): Promise<object> {
    const { threadRoot, ...target } = this.#getPartRequest();
    const request = {
      ...target,
      markdown,
      body: threadRoot ? { message: { threadRoot } } : undefined,
    };
    return callWithRetries(this.#client, ServerService.method.sendMessage, request);
  }

  #end(cause: unknown): void {
    this.#isDuplicate ||= cause === 'duplicate';
    this.#ended.abort(cause);
  }

  #getPartRequest(): StreamRequest {
    const part = this.#commits.length;
    return { ...this.#request, idempotencyKey: part === 0 ? this.#key : `${this.#key}+${part}` };
  }

  #createPreview(): Preview {
    return new Preview({
      client: this.#client,
      request: this.#getPartRequest(),
      isStalled: () => this.#progress.every(({ isStalled }) => isStalled),
      onEnd: (cause) => this.#end(cause),
    });
  }
}

/** Ends as soon as the signal is aborted, even while the source hangs. */
async function* readUntilAborted(source: TokenSource, ended: AbortSignal): AsyncIterable<Token> {
  const unneeded = new AbortController();
  let interrupt: ((value: undefined) => void) | undefined;
  ended.addEventListener('abort', () => interrupt?.(undefined));
  const tokens = typeof source === 'function' ? callLazily(source, unneeded.signal) : source;
  const iterator =
    (tokens as Partial<AsyncIterable<Token>>)[Symbol.asyncIterator]?.() ??
    (tokens as Iterable<Token>)[Symbol.iterator]();
  try {
    while (!ended.aborted) {
      const next = await new Promise<IteratorResult<Token> | undefined>((resolve, reject) => {
        interrupt = resolve;
        Promise.resolve(iterator.next()).then(resolve, reject);
      });
      if (next === undefined || next.done) return;
      yield next.value;
    }
  } finally {
    unneeded.abort();
    Promise.resolve(iterator.return?.()).catch(() => undefined);
  }
}

async function* callLazily(
  start: Exclude<TokenSource, Tokens>,
  signal: AbortSignal,
): AsyncIterable<Token> {
  yield* await start(signal);
}
