import assert from 'node:assert/strict';
import fc from 'fast-check';
import { describe, it } from 'mocha';
import { isolateRuns, splitRuns } from './text-runs.ts';

const TYPES = new Set(['bold', 'link']);

describe('the runs of a text', () => {
  it('isolate a whole link, but only next to right-to-left text', () => {
    const entities = [
      { type: 'link', length: 4 },
      { type: 'bold', offset: 1, length: 1 },
    ];
    const render = (body: string): string =>
      isolateRuns(splitRuns({ body, entities }, TYPES), 'en')
        .map(({ text }) => text)
        .join('');
    assert.equal(render('a.b/ مرحبا'), '\u2068a.b/\u2069 مرحبا');
    assert.equal(render('a.b/ hello'), 'a.b/ hello');
  });

  it('give each character each of its styles once', () => {
    const body = 'abcdefghijklmnop';
    const entity = fc.record({
      type: fc.constantFrom(...TYPES, 'other'),
      offset: fc.nat(20),
      length: fc.nat(9),
    });
    fc.assert(
      fc.property(fc.array(entity), (entities) => {
        const actual = splitRuns({ body, entities }, TYPES).flatMap((run) =>
          Array.from(run.text, (letter) => [letter, run.entities.map(({ type }) => type).sort()]),
        );
        const expected = Array.from(body, (letter, at) => {
          const over = entities.filter(
            ({ offset, length }) => offset <= at && at < offset + length,
          );
          return [letter, [...TYPES].filter((type) => over.some((each) => each.type === type))];
        });
        assert.deepEqual(actual, expected);
      }),
      { seed: Number(process.env['TEST_SEED'] ?? 1), numRuns: 300 },
    );
  });

  it('are limited in number, and keep the rest of the text', () => {
    const body = 'ab'.repeat(4_000);
    const entities = Array.from({ length: 4_000 }, (_, i) => ({
      type: 'bold',
      offset: 2 * i,
      length: 1,
    }));
    const runs = splitRuns({ body, entities }, TYPES);
    assert.equal(runs.length, 1_001);
    assert.equal(runs.map(({ text }) => text).join(''), body);
  });
});
