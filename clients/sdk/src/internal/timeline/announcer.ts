/**
 * Screen reader announcements. Announces at most once every 1.5 s and batches anything that arrives in between.
 * A batch has every streamed answer, and the last of the other messages.
 */

const EVERY_MS = 1_500;
/** A conversation has at most this many previews at once. */
export const ANSWERS_MAX = 8;

type DescribeBatch = (count: number, last: string) => string;

export class Announcer {
  readonly #announce: (text: string) => void;
  readonly #describeBatch: DescribeBatch;
  #pending: { count: number; last: string } | undefined;
  #answers: string[] = [];
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(announce: (text: string) => void, describeBatch: DescribeBatch) {
    this.#announce = announce;
    this.#describeBatch = describeBatch;
  }

  enqueue(text: string, isAnswer = false): void {
    if (isAnswer && this.#answers.length < ANSWERS_MAX) this.#answers.push(text);
    else this.#pending = { count: (this.#pending?.count ?? 0) + 1, last: text };
    if (this.#timer === undefined) this.#flush();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#pending = undefined;
    this.#answers = [];
  }

  #flush(): void {
    const texts = this.#answers;
    const { count = 0, last = '' } = this.#pending ?? {};
    if (count > 0) texts.push(count === 1 ? last : this.#describeBatch(count, last));
    this.stop();
    if (texts.length === 0) return;
    this.#announce(texts.join('\n'));
    this.#timer = setTimeout(() => this.#flush(), EVERY_MS);
  }
}
