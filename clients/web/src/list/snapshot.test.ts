import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { serializeElement, type CaptureMode } from './serialize-element.ts';
import { stripText } from './save-snapshot.ts';
import { parseMatchingSnapshot } from './snapshot.ts';

const ANA = { userId: 'usr_ana', form: 'index-1.js en' };
const KEPT = JSON.stringify({ ...ANA, day: 'today', parts: [['p', {}, 'hi']] });

/** A stub element with only the properties that the code under test reads. */
function element(name: string, attributes: Record<string, string>, ...inside: unknown[]): Element {
  const childNodes = inside.map((each) =>
    typeof each === 'string' ? { textContent: each } : each,
  );
  const list = Object.entries(attributes).map(([key, value]) => ({ name: key, value }));
  return { localName: name, attributes: list, childNodes } as unknown as Element;
}

describe('the chat list snapshot', () => {
  it('is shown only to its user, and only for the same build and language', () => {
    assert.deepEqual(parseMatchingSnapshot(KEPT, ANA)?.parts, [['p', {}, 'hi']]);
    assert.equal(parseMatchingSnapshot(KEPT, { ...ANA, userId: 'usr_bo' }), undefined);
    assert.equal(parseMatchingSnapshot(KEPT, { ...ANA, form: 'index-2.js en' }), undefined);
    assert.equal(parseMatchingSnapshot(null, ANA), undefined);
    assert.equal(parseMatchingSnapshot(KEPT.slice(1), ANA), undefined);
  });

  it('truncates text to what one line shows and omits excluded elements', () => {
    const there = element('i', { class: 'there' });
    const name = element('b', { class: 'name' }, 'Ana');
    const row = element(
      'p',
      { dir: 'auto' },
      'x'.repeat(60_000),
      element('i', {}, 'y'),
      there,
      name,
    );
    const shares = new Map<Element, CaptureMode>([
      [there, 'none'],
      [name, 'empty'],
    ]);
    assert.deepEqual(
      serializeElement(row, (each) => shares.get(each) ?? 'whole'),
      [['p', { dir: 'auto' }, 'x'.repeat(200), ['i', {}, 'y'], ['b', { class: 'name' }]]],
    );
  });

  it('contains no message text while its rows are out of view', () => {
    const preview = { class: 'preview clip' };
    assert.deepEqual(
      stripText(['li', {}, ['b', { class: 'name' }, 'Bo'], ['p', preview, 'hi', ['i', {}, 'x']]]),
      ['li', {}, ['b', { class: 'name' }, 'Bo'], ['p', preview]],
    );
  });
});
