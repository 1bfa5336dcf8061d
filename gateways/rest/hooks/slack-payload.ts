/** Parses the body of an incoming webhook request. Like Slack, it tolerates the sloppy input that shell scripts send. */
import { buffer } from 'node:stream/consumers';
import { Busboy } from '@fastify/busboy';
import { checkJsonBudget } from '../../../api/codecs/decode-request.ts';
import { ParleyError } from '../../../core/errors.ts';
import { decodeStrictly } from '../../../core/portable/text/strict-decoder.ts';

export type Payload = Readonly<Record<string, unknown>>;

/** Matches terminal color codes, which appear in logs, and the control characters that are not allowed in a message. */
// oxlint-disable-next-line no-control-regex -- the pattern matches these characters on purpose
const CONTROLS = /\u001b\[[\d;]*[A-Za-z]|[\u0000-\u0008\u000e-\u001f]/g;
const STRING_OR_TRAILING_COMMA =
  /"[^"\\]*(?:\\[^][^"\\]*)*"|'[^'\\]*(?:\\[^][^'\\]*)*'|["'][^]*|,(?=\s*[}\]])/g;
/** The parts of a string that JSON may not allow. Other escapes match too, so that they stay whole. */
const ESCAPE_OR_RAW = /\\[^]|"|[^ -\uffff]/g;
const CHARSET = /;\s*charset="?([\w-]+)/i;
const WRONG_ENCODING =
  'invalid_payload: the body is neither UTF-8 nor text in its declared charset. Send UTF-8, or name the encoding with charset in the Content-Type header';

/** An error that carries Slack's error code, since that is what tools check for. */
export class SlackError extends ParleyError {
  readonly words: string;

  constructor(words: string) {
    super('BAD_FIELD', words);
    this.words = words;
  }
}

/** Accepts JSON with any content type, or a form with the JSON in its `payload` field. `meter` wraps the parsing. */
export async function readPayload(
  body: Buffer,
  contentType: string,
  meter: (parse: () => unknown) => unknown = (parse) => parse(),
): Promise<Payload> {
  try {
    const text = await extractJson(body, contentType);
    const payload = meter(() => parseJson(text));
    if (typeof payload === 'object' && payload !== null && !Array.isArray(payload))
      return payload as Payload;
  } catch (thrown) {
    if (thrown instanceof SlackError) throw thrown;
    // A body that cannot be parsed gets the same response as JSON that is not an object.
  }
  throw new SlackError('invalid_payload');
}

async function extractJson(body: Buffer, contentType: string): Promise<string> {
  // Some scripts label plain JSON as a multipart form.
  const isJson = decodeStrictly(body)?.trimStart().startsWith('{') === true;
  if (!isJson && /^multipart\/form-data/i.test(contentType)) {
    // Busboy does not report the charset of a part that it returns as bytes.
    const header = /^content-type:.*charset=.*/im.exec(body.toString('latin1'))?.[0];
    return decodeText(await readMultipartPayload(body, contentType), header ?? contentType);
  }
  const text = decodeText(body, contentType).trim();
  return text.startsWith('{') ? text : readFormPayload(text, contentType);
}

/** Returns bytes, because Busboy replaces the invalid bytes of a text field. */
function readMultipartPayload(body: Buffer, contentType: string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const form = new Busboy({
      headers: { 'content-type': contentType },
      isPartAFile: (name) => name === 'payload',
    });
    let payload: Promise<Buffer> | undefined;
    form.on('file', (_name, part) => {
      const bytes = buffer(part);
      bytes.catch(reject);
      payload ??= bytes;
    });
    form.on('finish', () => resolve(payload ?? Buffer.alloc(0)));
    form.on('error', reject);
    form.end(body);
  });
}

/** `curl -d 'payload={…}'` does not encode the JSON, so its `&`, `+` and `%` are literal. */
function readFormPayload(form: string, contentType: string): string {
  const value = /(?:^|&)payload=([^]*)/.exec(form)?.[1] ?? '';
  const raw = /^\s*\{/.test(value) ? value.slice(0, value.lastIndexOf('}') + 1) : '';
  const isUnencoded = /&|%(?![\da-f]{2})/i.test(raw) || (raw.includes(' ') && /\+|%20/.test(raw));
  if (isUnencoded) return raw;
  const [encoded = ''] = value.split('&', 1);
  const bytes = Buffer.from(encoded.replaceAll('+', ' '))
    .toString('latin1')
    .replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCodePoint(Number.parseInt(hex, 16)));
  return decodeText(Buffer.from(bytes, 'latin1'), contentType);
}

/** UTF-8 comes first, because some HTTP libraries label it with their default charset. */
function decodeText(bytes: Buffer, contentType: string): string {
  const charset = CHARSET.exec(contentType)?.[1] ?? 'utf-8';
  // All text in ISO-2022-JP is also valid UTF-8.
  const [first, second] = /2022/.test(charset) ? [charset, 'utf-8'] : ['utf-8', charset];
  const text =
    decodeStrictly(bytes, { charset: first }) ?? decodeStrictly(bytes, { charset: second });
  if (text === undefined) throw new SlackError(WRONG_ENCODING);
  return text;
}

/** Rewrites a string in either kind of quotes as a JSON string. */
function toJsonString(quoted: string): string {
  const content = quoted.slice(1, -1).replace(ESCAPE_OR_RAW, (found) => {
    if (found.length === 1) return JSON.stringify(found).slice(1, -1);
    return found === "\\'" ? "'" : found;
  });
  // An unterminated string reaches the end of the text, so the object is unterminated too.
  return `"${content}"`;
}

/**
 * Also accepts single quotes, raw line breaks and tabs in strings, and trailing commas. A JSON5 parser would reject the
 * line breaks, silently drop the backslash from `C:\Users`, and bypass the work budget.
 */
function parseJson(text: string): unknown {
  const strict = text
    .trim()
    .replace(STRING_OR_TRAILING_COMMA, (found) => (found === ',' ? '' : toJsonString(found)));
  checkJsonBudget(strict);
  return JSON.parse(strict, (key, value: unknown) => {
    if (typeof value !== 'string') return value;
    // Slack Web API clients send these two lists as JSON-encoded strings.
    if ((key === 'attachments' || key === 'blocks') && value.trimStart().startsWith('['))
      return parseJson(value);
    return value.replace(CONTROLS, '').replace(/\p{Surrogate}/gu, '\ufffd');
  });
}
