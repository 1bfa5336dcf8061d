import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { toPlainLine } from './inline.ts';
import { parseMarkup } from './markup.ts';

describe('a one-line message preview', () => {
  const find = (name: string): { type: string; userId: string } | undefined =>
    ['ana', 'cy'].includes(name) ? { type: 'mention', userId: `usr_${name}` } : undefined;
  const getName = (id: string): string => (id === 'usr_ana' ? 'Ana Ruiz' : '');

  it('uses current names and omits line prefix markers', () => {
    const text = parseMarkup(
      '> who comes?\n> and when?\n@ana and @cy: **at** eight\n- rope\n- map',
      find,
    );
    assert.equal(
      toPlainLine(text, getName),
      'who comes?\nand when? @Ana Ruiz and @cy: at eight • rope • map',
    );
    assert.equal(toPlainLine(parseMarkup('1. rope\n2. map'), getName), '1. rope 2. map');
  });

  it('equals the original text if there is no formatting', () => {
    assert.equal(toPlainLine(parseMarkup('2 > 1, @home'), getName), '2 > 1, @home');
  });
});
