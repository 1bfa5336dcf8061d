/** Validates and resizes custom emoji in a child process, one at a time. Users take turns. */
import { fileURLToPath } from 'node:url';
import { ParleyError, retryError } from '../../core/errors.ts';
import { FairPool } from '../../core/concurrency/fair-pool.ts';
import { resolveThreadFile } from '../../core/thread-file.ts';
import { runProgram } from '../../platform/system/launcher-client.ts';

const PROGRAM = fileURLToPath(resolveThreadFile('./resize-emoji', import.meta.url));
const RESIZE_MS_MAX = 10_000;
const QUEUED_MAX = 8;
/** The signatures of PNG, JPEG, GIF and WebP. Other formats, such as SVG, never reach a decoder. */
const SIGNATURE = /^(?:\x89PNG|\xff\xd8\xff|GIF8[79]a|RIFF.{4}WEBP)/s;

export class EmojiResizer {
  readonly #pool = new FairPool({
    slots: 1,
    waitingMax: QUEUED_MAX - 1,
    createFullError: () =>
      retryError('RATE_LIMITED', 'too many emoji are being processed: retry shortly'),
  });

  /** Returns a WebP file in Base64. */
  async resize(owner: string, input: Uint8Array): Promise<string> {
    if (!SIGNATURE.test(String.fromCharCode(...input.subarray(0, 12)))) throw invalidImage();
    // The caller is waiting, so the process runs at normal priority.
    const { lines } = await this.#pool.run(owner, () =>
      runProgram({ path: PROGRAM, input, msMax: RESIZE_MS_MAX, priority: 0 }),
    );
    const [output] = lines;
    if (output === 'invalid') throw invalidImage();
    if (output === undefined || output === 'too-large')
      throw new ParleyError(
        'PAYLOAD_TOO_LARGE',
        'the image could not be reduced to 32 KiB: use fewer frames or pixels',
        { field: 'image' },
      );
    return output;
  }
}

function invalidImage(): ParleyError {
  return new ParleyError(
    'MEDIA_TYPE',
    'the image cannot be read: use a PNG, JPEG, GIF or WebP file',
    { field: 'image' },
  );
}
