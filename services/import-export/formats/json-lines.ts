/** Reads JSON Lines. A line that is not an object is reported by line number, and reading continues. */
import type { HistorySink } from '../contract.ts';
import type { FileLine } from '../../../platform/system/file-text.ts';
import { isObject, parseJson, type Json } from './json-fields.ts';

export async function forEachObject(
  lines: AsyncIterable<FileLine>,
  path: string,
  sink: Pick<HistorySink, 'reportSkipped'>,
  take: (line: Json, where: string) => void,
): Promise<void> {
  for await (const { number, text } of lines) {
    const where = `${path}:${number}`;
    if (text === undefined) sink.reportSkipped('lines that are too long', where);
    else if (text.trim() !== '') {
      const value = parseJson(text);
      if (isObject(value)) take(value, where);
      else sink.reportSkipped('lines that are not JSON objects', where);
    }
  }
}
