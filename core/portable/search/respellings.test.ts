import assert from 'node:assert/strict';
import fc from 'fast-check';
import { describe, it } from 'mocha';
import { parseQuery } from './message-query.ts';
import { broadenQuery, matchesName, splitName, splitQuery } from './name-search.ts';

const NAMES = [
  ['عبد الله', 'عبدالله'],
  ['عبد الرحمن', 'عبدالرحمن'],
  ['أبو بكر', 'ابوبكر'],
  ['نور الدين', 'نورالدين'],
  ['الحربي', 'حربي'],
  ['الحسن', 'حسن'],
  ['आनन्द', 'आनंद'],
  ['गाँधी', 'गांधी'],
  ['चम्पा', 'चंपा'],
  ['Ana'],
];

/** Searches as the server does: it looks up each query among the stored parts, and checks the result. */
function isFoundByIndex(query: string, name: string): boolean {
  const parts = splitName(name);
  const isStored = (word: string): boolean => parts.some((part) => part.startsWith(word));
  const lookups = [query, ...broadenQuery(query)];
  return lookups.some((each) => splitQuery(each).every(isStored)) && matchesName(query, name);
}

describe('Arabic and Hindi spellings', () => {
  it('find a name of one or two parts in any spelling', () => {
    const part = fc
      .constantFrom(...NAMES)
      .chain((all) => fc.tuple(fc.constantFrom(...all), fc.constantFrom(...all)));
    fc.assert(
      fc.property(fc.array(part, { minLength: 1, maxLength: 2 }), (parts) => {
        const query = parts.map(([typed]) => typed).join(' ');
        const name = ['محمد', ...parts.map(([, written]) => written)].join(' ');
        assert.ok(isFoundByIndex(query, name), `${query} does not find ${name}`);
      }),
      { numRuns: 500 },
    );
  });

  it('find a name after each letter that is typed', () => {
    const query = 'عبدالله';
    for (let length = 1; length <= query.length; length++)
      assert.ok(isFoundByIndex(query.slice(0, length), 'عبد الله'), `${length} letters`);
  });

  it('do not find other names', () => {
    for (const [query, name] of [
      ['إلياس', 'ياسر'],
      ['عبدالله', 'عبد الرحمن'],
      ['عبده', 'عبد الله هاشم'],
      ['ال', 'محمد'],
      ['لد', 'خالد'],
    ] as const)
      assert.ok(!matchesName(query, name), `${query} finds ${name}`);
  });

  it('ignore the script of digits in a name', () => {
    assert.ok(matchesName('101', 'غرفة ١٠١'));
    assert.ok(isFoundByIndex('१०१', 'Room 101'));
  });

  it('leave the parts that indexes store unchanged', () => {
    assert.deepEqual(splitName('عبد الله الحربي आनन्द ١'), ['عبد', 'الله', 'الحربي', 'आनन्द', '١']);
  });

  it('add a bounded number of lookups and forms', () => {
    const word = 'الüसंबंध-हूंगए'.repeat(20);
    assert.ok(broadenQuery(word).length <= 19);
    assert.ok(parseQuery(word).flat().length <= 32);
  });
});
