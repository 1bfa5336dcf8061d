/**
 * Locates the syntax error in hand-written JSON. The error messages from JavaScript engines vary, do not always include
 * the position, and may echo the input.
 */

const SPACES = /[ \t\n\r]*/y;
/** The repetition is bounded, because the engine keeps state for each round. */
// oxlint-disable-next-line no-control-regex -- JSON strings exclude these characters
const STRING_PARTS = /(?:[^"\\\0-\x1f]+|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4}){0,1000}/y;
const WORD = /[\w.+-]*/y;
const VALUE = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;

/**
 * The token expected next: a value, a key, or whatever follows a value. Directly after `[` or `{`, the closing bracket
 * is also allowed.
 */
type ExpectedToken = 'value' | 'value or ]' | 'key' | 'key or }' | ':' | 'end';

/** Returns a description such as `line 3, column 7: trailing comma`, or '' if the text is valid JSON. */
export function describeJsonError(text: string): string {
  const open: string[] = [];
  let wanted: ExpectedToken = 'value';
  let commaAt = -1;
  for (let at = skip(SPACES, text, 0); at < text.length;) {
    const char = text[at] ?? '';
    const isAfterComma = commaAt >= 0;
    const end = findTokenEnd(text, at);
    const next: ExpectedToken | undefined =
      end < 0 ? undefined : getNextExpected(wanted, text.slice(at, end), open);
    if (next === undefined) {
      if (isAfterComma && (char === ']' || char === '}'))
        return formatWithPosition(text, commaAt, 'trailing comma');
      return formatWithPosition(text, end < 0 ? -end - 1 : at);
    }
    commaAt = char === ',' ? at : -1;
    wanted = next;
    at = skip(SPACES, text, end);
  }
  return wanted === 'end' && open.length === 0 ? '' : formatWithPosition(text, text.length);
}

/** Returns the end offset of the token that starts at `at`. If the token is invalid, returns -1 minus the offset of the error. */
function findTokenEnd(text: string, at: number): number {
  if (text[at] !== '"') return Math.max(at + 1, skip(WORD, text, at));
  for (let end = at + 1; ;) {
    const next = skip(STRING_PARTS, text, end);
    if (text[next] === '"') return next + 1;
    if (next === end) return -1 - end;
    end = next;
  }
}

/** Returns the offset after a sticky pattern that also matches an empty text. */
function skip(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at;
  pattern.test(text);
  return pattern.lastIndex;
}

/** Returns undefined if the token is not allowed here. */
function getNextExpected(
  wanted: ExpectedToken,
  token: string,
  open: string[],
): ExpectedToken | undefined {
  const inside = open.at(-1);
  if (wanted === ':') return token === ':' ? 'value' : undefined;
  if (wanted === 'end') {
    if (token === ',' && inside !== undefined) return inside === '[' ? 'value' : 'key';
    return isClosingBracket(token, inside) ? (open.pop(), 'end') : undefined;
  }
  if (wanted.endsWith(token) && isClosingBracket(token, inside)) return (open.pop(), 'end');
  if (wanted.startsWith('key')) return token.startsWith('"') ? ':' : undefined;
  if (token === '[' || token === '{') {
    open.push(token);
    return token === '[' ? 'value or ]' : 'key or }';
  }
  return token.startsWith('"') || VALUE.test(token) ? 'end' : undefined;
}

function isClosingBracket(token: string, inside: string | undefined): boolean {
  return (token === ']' && inside === '[') || (token === '}' && inside === '{');
}

function formatWithPosition(text: string, at: number, what?: string): string {
  const atPlace = at < text.length ? 'unexpected token' : 'unexpected end of input';
  let [line, lineStart] = [1, 0];
  for (let i = 0; i < at; i++) {
    const char = text[i];
    if (char !== '\n' && char !== '\r') continue;
    if (char === '\r' || text[i - 1] !== '\r') line++;
    lineStart = i + 1;
  }
  return `line ${line}, column ${at - lineStart + 1}: ${what ?? atPlace}`;
}
