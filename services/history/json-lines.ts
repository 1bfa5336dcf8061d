/** Reads JSON Lines. A line that is not an object is reported by line number, and reading continues. */
import type { PastSink } from './contract.ts';
import type { FileLine } from './file-text.ts';
import { isObject, parseJson, type Json } from './json-fields.ts';

export async function eachObject(
  lines: AsyncIterable<FileLine>,
  path: string,
  sink: Pick<PastSink, 'leftOut'>,
  take: (line: Json, where: string) => void,
): Promise<void> {
  for await (const { number, text } of lines) {
    const where = `${path}:${number}`;
    if (text === undefined) sink.leftOut('lines that are too long', where);
    else if (text.trim() !== '') {
      const value = parsed(text);
      if (isObject(value)) take(value, where);
      else sink.leftOut('lines that are not JSON objects', where);
    }
  }
}

function parsed(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return undefined;
  }
}
