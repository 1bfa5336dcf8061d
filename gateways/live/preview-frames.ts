/** One update of a live preview. Connections that hold the same earlier text share one comparison and one frame. */
import { text } from '../../core/bytes.ts';
import { encodeUuid } from '../../core/ids.ts';
import type { PreviewSignal } from '../../core/wire/typing-signal.ts';
import type { PreviewText, PreviewUpdate, Typist } from './protocol/typing.ts';
import { encodeFrame, type Format } from './wire.ts';

export class PreviewFrames implements PreviewUpdate {
  readonly who: Required<Typist>;
  readonly isTyping: boolean;
  readonly text: PreviewText;
  readonly #offsets = new Map<PreviewText, number>();
  readonly #chunks = new Map<string, Buffer>();

  constructor(who: Typist, isTyping: boolean, signal: PreviewSignal) {
    const { threadRoot, replyTo } = signal;
    const clientMessageId = encodeUuid(signal.clientMessageId);
    this.who = { ...who, preview: { clientMessageId, threadRoot, replyTo } };
    this.isTyping = isTyping;
    this.text = { markdown: text(signal.markdown) };
  }

  findOffset(held: PreviewText): number {
    let offset = this.#offsets.get(held);
    if (offset === undefined) {
      offset = this.text.markdown.startsWith(held.markdown) ? held.markdown.length : 0;
      this.#offsets.set(held, offset);
    }
    return offset;
  }

  getChunk(format: Format, offset: number): Buffer {
    const key = `${format} ${offset}`;
    let chunk = this.#chunks.get(key);
    if (chunk === undefined) {
      const preview = { ...this.who.preview, offset, markdown: this.text.markdown.slice(offset) };
      chunk = encodeFrame(format, { typing: { ...this.who, state: 'typing', preview } });
      this.#chunks.set(key, chunk);
    }
    return chunk;
  }
}
