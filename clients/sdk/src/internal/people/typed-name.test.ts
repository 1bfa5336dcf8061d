import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { completesName } from './typed-name.ts';

describe('suggested names', () => {
  it('ignore accents, and match inside a name without spaces', () => {
    for (const typed of ['', 'angel', 'nunez']) assert.ok(completesName(typed, 'Ángel Núñez'));
    assert.ok(completesName('太郎', '山田太郎'));
    assert.ok(!completesName('gel', 'Ángel Núñez'));
  });

  it('end with the sentence, so that Enter sends the message', () => {
    assert.ok(!completesName('ana.', 'ana'));
    assert.ok(completesName('ana.', 'ana.ruiz'));
  });
});
