import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import en from '../i18n/messages/en.json' with { type: 'json' };
import { type KeyPress, getKeyName } from '@parley/react/internal/keys/keys.ts';

function press(key: string, more: Partial<KeyPress> = {}): KeyPress {
  return { key, ctrlKey: false, metaKey: false, altKey: false, shiftKey: false, ...more };
}

describe('key names', () => {
  it('treat Cmd as Ctrl and ignore letter case', () => {
    assert.equal(getKeyName(press('k', { metaKey: true })), 'Ctrl+K');
    assert.equal(getKeyName(press('K', { ctrlKey: true })), 'Ctrl+K');
  });

  it('include Shift for named keys and letters', () => {
    assert.equal(
      getKeyName(press('ArrowUp', { altKey: true, shiftKey: true })),
      'Alt+Shift+ArrowUp',
    );
    assert.equal(getKeyName(press('F6', { ctrlKey: true })), 'Ctrl+F6');
  });

  it('omit Shift for a symbol that requires it', () => {
    assert.equal(getKeyName(press('/', { ctrlKey: true, shiftKey: true })), 'Ctrl+/');
  });

  it('use the physical key in a non-Latin layout', () => {
    assert.equal(getKeyName(press('л', { code: 'KeyK', ctrlKey: true })), 'Ctrl+K');
    assert.equal(getKeyName(press('لا', { code: 'KeyB', ctrlKey: true })), 'Ctrl+B');
    assert.equal(getKeyName(press('\u0652', { code: 'KeyX', shiftKey: true })), 'Shift+X');
    assert.equal(getKeyName(press('ق', { code: 'KeyR' })), 'R');
  });

  it('keep the characters of Dvorak, AZERTY, Turkish and AltGr', () => {
    assert.equal(getKeyName(press('k', { code: 'KeyV', ctrlKey: true })), 'Ctrl+K');
    assert.equal(getKeyName(press(',', { code: 'KeyM' })), ',');
    assert.equal(getKeyName(press('ğ', { code: 'KeyE' })), 'Ğ');
    assert.equal(getKeyName(press('π', { code: 'KeyR', getModifierState: () => true })), 'Π');
  });

  it('appear once each in the help sheet', () => {
    const keys = en.keys.map(([key]) => key);
    assert.equal(new Set(keys).size, keys.length);
  });
});
