import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { scaleSize, SIZES, WORDS, writeHistory } from './history.ts';
import { formatTable } from './table.ts';

function generate(seed: number): string {
  const folder = mkdtempSync(join(tmpdir(), 'parley-aged-'));
  try {
    writeHistory(folder, scaleSize(SIZES.usual, 5), seed, Date.UTC(2027, 0));
    return readFileSync(join(folder, 'history.jsonl'), 'utf8');
  } finally {
    rmSync(folder, { recursive: true });
  }
}

describe('the aged workspace benchmark', () => {
  it('generates the same history only from the same seed', () => {
    const history = generate(1);
    assert.ok(generate(1) === history);
    assert.ok(generate(2) !== history);
  });

  it('uses both words of the phrase often, but never the phrase', () => {
    const lines = generate(3).split('\n');
    const phrase = WORDS.phrase.replaceAll('"', '');
    const withBoth = lines.filter((line) => phrase.split(' ').every((word) => line.includes(word)));
    assert.ok(withBoth.length > lines.length / 10, `${withBoth.length} of ${lines.length}`);
    assert.deepEqual(
      withBoth.filter((line) => line.includes(phrase)),
      [],
    );
  });

  it('lists the worst ratio first, and marks the answers that grow', () => {
    const cost = (cpuMs: number, bytes: number) => ({ cpuMs, bytes, requests: 1 });
    const table = formatTable({
      usual: { flat: cost(2, 1000), failed: cost(1, 1000), list: cost(10, 1000) },
      large: { flat: cost(2.2, 1100), list: { ...cost(1234, 10_000), requests: 3 } },
    });
    assert.deepEqual(table.split('\n').slice(2, -1), [
      '| list | 10 ms, 1 kB | 1,230 ms, 10 kB, 3 requests | 123 | yes |',
      '| flat | 2 ms, 1 kB | 2.2 ms, 1.1 kB | 1.1 |  |',
      '| failed | 1 ms, 1 kB |  |  |  |',
    ]);
  });
});
