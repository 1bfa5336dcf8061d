/**
 * The part of `Blob` that the SDK and Expo's `fetch` use. React Native's own class can neither be created from bytes
 * nor return them, so the SDK could not encrypt or decrypt a file with it.
 */
type Part = ByteBlob | ArrayBuffer | Uint8Array | string;

export class ByteBlob {
  readonly type: string;
  readonly size: number;
  readonly #bytes: Uint8Array<ArrayBuffer>;

  constructor(parts: readonly Part[] = [], { type = '' }: { type?: string } = {}) {
    const chunks = parts.map((part) => {
      if (part instanceof ByteBlob) return part.#bytes;
      if (typeof part === 'string') return new TextEncoder().encode(part);
      return part instanceof Uint8Array ? part : new Uint8Array(part);
    });
    this.type = type;
    this.size = chunks.reduce((size, chunk) => size + chunk.length, 0);
    this.#bytes = new Uint8Array(this.size);
    let offset = 0;
    for (const chunk of chunks) {
      this.#bytes.set(chunk, offset);
      offset += chunk.length;
    }
  }

  slice(start?: number, end?: number, type = ''): ByteBlob {
    return new ByteBlob([this.#bytes.subarray(start, end)], { type });
  }

  async arrayBuffer(): Promise<ArrayBuffer> {
    return this.#bytes.slice().buffer;
  }
}
