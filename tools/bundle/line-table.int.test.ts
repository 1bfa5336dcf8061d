import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as fc from 'fast-check';
import { it } from 'mocha';
import { encodeLineTable, findSourceLine } from './line-table.ts';

const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
const SOURCES = ['a.ts', 'ü/b.ts', 'c.js'];
/** The distance from the previous segment, the source and its line. */
const SEGMENT = fc.tuple(
  fc.integer({ min: 1, max: 20 }),
  fc.nat(2),
  fc.oneof(fc.nat(1), fc.nat(100_000)),
);

function encodeDigits(value: number): string {
  if (value < 32) return BASE64.charAt(value);
  return BASE64.charAt(32 + (value % 32)) + encodeDigits(value >>> 5);
}

function encodeMappings(lines: [number, number, number][][]): string {
  let [lastSource, lastLine] = [0, 0];
  const encodeSegment = ([step, source, line]: [number, number, number]): string => {
    const fields = [step, source - lastSource, line - lastLine, 0];
    [lastSource, lastLine] = [source, line];
    return fields.map((n) => encodeDigits(n < 0 ? 1 - 2 * n : 2 * n)).join('');
  };
  return lines.map((segments) => segments.map(encodeSegment).join(',')).join(';');
}

it('a line table finds the same source line as Node’s source map reader', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'parley-lines-'));
  const table = pathToFileURL(join(folder, 'table'));
  const property = fc.property(fc.array(fc.array(SEGMENT)), fc.nat(10), (lines, line) => {
    const mappings = encodeMappings([...lines, [[1, 0, 0]]]);
    writeFileSync(table, encodeLineTable(mappings, SOURCES));
    const map = new SourceMap({ sources: SOURCES, mappings } as SourceMapPayload);
    for (let column = 0; column < 40; column++) {
      const entry = map.findEntry(line, column);
      assert.equal(
        findSourceLine(table, line + 1, column + 1),
        'originalLine' in entry ? `${entry.originalSource}:${entry.originalLine + 1}` : undefined,
      );
    }
  });
  try {
    await fc.assert(property);
  } finally {
    rmSync(folder, { recursive: true });
  }
});
