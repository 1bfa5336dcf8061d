import { readFileSync } from 'node:fs';
import { encodeImage } from '../../../../tests/browser/mobile/phone-media.ts';
import { SharedObject, writeTemporaryFile } from '../media-state.ts';

export const SaveFormat = { JPEG: 'jpeg', PNG: 'png', WEBP: 'webp' } as const;

export class ImageRef extends SharedObject {
  readonly width: number;
  readonly height: number;
  readonly #bytes: Buffer;

  constructor(image: { bytes: Buffer; width: number; height: number }) {
    super();
    this.width = image.width;
    this.height = image.height;
    this.#bytes = image.bytes;
  }

  read(): Buffer {
    this.assertUsable();
    return this.#bytes;
  }

  async saveAsync(options: { format?: 'jpeg' | 'png' | 'webp'; base64?: boolean }) {
    const { format = 'jpeg', base64 } = options;
    const { bytes, ...size } = await encodeImage(this.read(), format);
    const uri = writeTemporaryFile('Caches/ImageManipulator', `.${format}`, bytes);
    return { uri, ...size, base64: base64 ? bytes.toString('base64') : null };
  }
}

class Context extends SharedObject {
  readonly #source: string | ImageRef;
  #width: number | undefined;

  constructor(source: string | ImageRef) {
    super();
    this.#source = source;
  }

  resize({ width }: { width: number }): this {
    this.#width = width;
    return this;
  }

  async renderAsync(): Promise<ImageRef> {
    this.assertUsable();
    const source = this.#source;
    const bytes = typeof source === 'string' ? readFileSync(new URL(source)) : source.read();
    return new ImageRef(await encodeImage(bytes, 'png', this.#width));
  }
}

export const ImageManipulator = { manipulate: (source: string | ImageRef) => new Context(source) };
