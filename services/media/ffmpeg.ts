/** Runs ffmpeg and ffprobe on an untrusted file. */
import { spawn } from 'node:child_process';

/**
 * Allow only self-contained formats. Other formats can reference files and URLs, which ffmpeg would fetch from inside
 * the server's network. ffmpeg detects the format from the content, regardless of the file's declared type.
 */
const FORMS = [
  '-format_whitelist',
  'mov,matroska,avi,mpeg,mpegts,flv,ogg,wav,mp3,flac,aac,amr,caf,aiff',
];
const ERROR_LENGTH_MAX = 300;

/** Yields the program's output, or nothing if the program is not installed. If the program fails, throws with its last error message. */
export async function* runFfmpeg(
  args: readonly string[],
  program: 'ffmpeg' | 'ffprobe' = 'ffmpeg',
): AsyncGenerator<Uint8Array> {
  const child = spawn(program, [...FORMS, '-v', 'error', ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let errors = '';
  child.stderr.on('data', (chunk) => {
    errors = `${errors}${String(chunk)}`.slice(-ERROR_LENGTH_MAX);
  });
  const ended = new Promise<string | undefined>((resolve) => {
    child.once('error', ({ code, message }: NodeJS.ErrnoException) =>
      resolve(code === 'ENOENT' ? undefined : message),
    );
    child.once('close', (code, signal) => resolve(code === 0 ? undefined : String(code ?? signal)));
  });
  if (child.pid !== undefined) yield* child.stdout as AsyncIterable<Uint8Array>;
  const failure = await ended;
  if (failure === undefined) return;
  const lastError = errors.trim().split('\n').at(-1) ?? '';
  throw new Error(`${program} failed (${failure}): ${lastError.replaceAll(/http:\S+ ?/g, '')}`);
}
