/** The dependencies for building link previews: outbound network access, and a process that re-encodes images. */
import { fileURLToPath } from 'node:url';
import { threadFile } from '../../core/thread-file.ts';
import type { CardPicture, SeenPage } from './page-look.ts';
import { REAL_NETWORK } from '../outside/public-address.ts';
import { PublicFetch } from '../outside/public-fetch.ts';
import { linesOf } from '../system/launched.ts';
import type { ShrunkPicture } from './shrink-picture.ts';

const PROGRAM = fileURLToPath(threadFile('./shrink-picture', import.meta.url));
const SHRINK_MS_MAX = 10_000;

export class PageEyes {
  readonly #outside: PublicFetch;
  readonly #priority: number;
  /** Images are resized one at a time, because each may use a process's entire memory limit. */
  #shrinking: Promise<unknown> = Promise.resolve();

  constructor({ cardsPrivate }: { readonly cardsPrivate: 'off' | 'on' }, priority: number) {
    this.#priority = priority;
    const allowsPrivate = cardsPrivate === 'on';
    this.#outside = new PublicFetch({ ...REAL_NETWORK, allowsPrivate, allowsCleartext: true });
  }

  async see(url: string): Promise<SeenPage | undefined> {
    // The HTML parser and its encoding decoders take up megabytes of memory, so they are loaded when the first link is
    // previewed.
    const { seenPage } = await import('./page-look.ts');
    const fetch = this.#outside.fetch.bind(this.#outside);
    return seenPage(url, { fetch, shrink: (bytes) => this.#shrunk(bytes) });
  }

  stop(): void {
    this.#outside.stop();
  }

  #shrunk(bytes: Uint8Array): Promise<CardPicture | undefined> {
    const made = this.#shrinking.then(() => shrunk(bytes, this.#priority));
    this.#shrinking = made.catch(() => undefined);
    return made;
  }
}

async function shrunk(input: Uint8Array, priority: number): Promise<CardPicture | undefined> {
  let made: CardPicture | undefined;
  for (const line of await linesOf({ path: PROGRAM, input, msMax: SHRINK_MS_MAX, priority })) {
    const { bytes, preview, ...size } = JSON.parse(line) as ShrunkPicture;
    made = { ...size, bytes: bytesOf(bytes), preview: bytesOf(preview) };
  }
  return made;
}

function bytesOf(base64: string): Uint8Array {
  return Uint8Array.from(Buffer.from(base64, 'base64'));
}
