/** Generates one summary or one set of replies, and holds the result so far. */
import type { Completion } from './completion-reader.ts';
import type { AssistantResult, AssistantSettings, Task, Transcript } from './contract.ts';
import type { ModelClient } from './model-client.ts';
import { ModelError, toModelError } from './model-errors.ts';
import { extractAnswer, parseReplies, parseSummary } from './model-output.ts';
import { buildPrompt } from './prompt.ts';

interface GenerationOptions {
  readonly task: Task;
  readonly transcript: Transcript;
  readonly model: ModelClient;
  readonly settings: AssistantSettings;
}

const ATTEMPTS_MAX = 4;
const INPUT_BYTES_MIN = 512;
const NO_OUTPUT: Completion = { text: '', isTruncated: false };

export class Generation {
  readonly #options: GenerationOptions;
  #input = { sources: [] as readonly number[], isTruncated: false };
  #output = NO_OUTPUT;

  constructor(options: GenerationOptions) {
    this.#options = options;
  }

  /** Rejects with ModelError. */
  async run(signal: AbortSignal): Promise<AssistantResult> {
    await this.#complete(signal);
    const result = this.getResult(true);
    const hasSummary = result.summary.some((part) => 'text' in part && part.text.trim() !== '');
    if (result.sources.length > 0 && !hasSummary && result.replies.length === 0)
      throw new ModelError('empty');
    return result;
  }

  getResult(done: boolean): AssistantResult {
    const { task } = this.#options;
    const { sources, isTruncated: inputTruncated } = this.#input;
    const { text, isTruncated: outputTruncated } = extractAnswer(this.#output);
    const summary = task === 'summary' ? parseSummary(text, sources) : [];
    const replies = task === 'replies' ? parseReplies(text, done && !outputTruncated) : [];
    return { summary, replies, sources, inputTruncated, outputTruncated, done };
  }

  async #complete(signal: AbortSignal): Promise<void> {
    const { task, transcript, model, settings } = this.#options;
    let { inputBytesMax: bytesMax, outputTokensMax: tokensMax } = settings;
    for (let attempt = 1; ; attempt++) {
      const prompt = buildPrompt(task, transcript, bytesMax);
      this.#input = prompt;
      this.#output = NO_OUTPUT;
      if (prompt.sources.length === 0) return;
      try {
        for await (const output of model.complete({ ...prompt, tokensMax, signal }))
          this.#output = output;
        return;
      } catch (error) {
        if (toModelError(error).failure !== 'context' || attempt === ATTEMPTS_MAX) throw error;
        bytesMax = Math.max(INPUT_BYTES_MIN, Math.floor(prompt.inputBytes / 2));
        // vLLM counts the requested output toward the context window.
        tokensMax = Math.ceil(tokensMax / 2);
      }
    }
  }
}
