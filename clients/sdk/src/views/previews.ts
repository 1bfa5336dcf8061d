/** The previews in one conversation. Each lasts until its message arrives, the server ends it, or its updates stop. */
import type { HostPort } from '../host.ts';
import type { MessagePreview } from '../message-interface.ts';
import type { Message } from '../protocol/contract.ts';
import { Cell, isShallowEqual, type Watch } from '../store.ts';
import type { PreviewUpdate } from '../sync/preview-assembler.ts';
import type { Quotes } from './quotes.ts';

/** The server ends an abandoned preview sooner. This limit applies without a connection, and outlasts a brief disconnect. */
const SILENCE_MS_MAX = 10_000;
const PREVIEWS_MAX = 8;
const REPLACED_MAX = 32;

export class LivePreviews {
  readonly store: Cell<readonly MessagePreview[]>;
  readonly #host: HostPort;
  readonly #onChange: () => void;
  readonly #entries = new Map<string, { preview: MessagePreview; cancelExpiry: () => void }>();
  /** Updates take a different path than messages, so they can arrive after the message. */
  readonly #replaced: string[] = [];

  constructor(host: HostPort, watch: Watch, onChange: () => void) {
    this.#host = host;
    this.#onChange = onChange;
    this.store = new Cell<readonly MessagePreview[]>([], isShallowEqual, watch);
  }

  apply({ preview, isEnded }: PreviewUpdate): void {
    const id = preview.sender + preview.key;
    if (isEnded) return this.#remove(id);
    const known = this.#entries.get(id);
    if (!known && (this.#entries.size >= PREVIEWS_MAX || this.#replaced.includes(id))) return;
    known?.cancelExpiry();
    this.#entries.set(id, {
      preview: known && isShallowEqual(known.preview, preview) ? known.preview : preview,
      cancelExpiry: this.#host.after(SILENCE_MS_MAX, () => this.#remove(id)),
    });
    this.#publish();
  }

  replaceWith({ senderUserId = '', clientMessageId = '' }: Message): void {
    const id = senderUserId + clientMessageId;
    if (!this.#entries.has(id)) return;
    if (this.#replaced.push(id) > REPLACED_MAX) this.#replaced.shift();
    this.#remove(id);
  }

  refreshQuotes(quotes: Quotes): void {
    for (const entry of this.#entries.values()) {
      const quote = entry.preview.quote && quotes.get(entry.preview.quote.sequence);
      if (!quote || quote === entry.preview.quote) continue;
      entry.preview = { ...entry.preview, quote };
      this.#publish();
    }
  }

  clear(): void {
    for (const id of this.#entries.keys()) this.#remove(id);
  }

  #remove(id: string): void {
    this.#entries.get(id)?.cancelExpiry();
    if (this.#entries.delete(id)) this.#publish();
  }

  #publish(): void {
    this.store.set([...this.#entries.values()].map(({ preview }) => preview));
    this.#onChange();
  }
}
