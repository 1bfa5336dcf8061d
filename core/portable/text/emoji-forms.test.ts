import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { canonicalEmoji, chooseReactionForm } from './emoji-forms.ts';

describe('the form of a reaction', () => {
  it('is the same with and without variation selectors', () => {
    for (const emoji of ['👍', '👍🏽', '❤️', '☝🏿', '1️⃣', '#️⃣', '🇩🇪', '🏳️‍🌈', '🕵🏻‍♀️', '🏴󠁧󠁢󠁳󠁣󠁴󠁿']) {
      const bare = emoji.replaceAll('\ufe0f', '');
      for (const form of [emoji, bare, `${bare}\ufe0f`]) assert.equal(canonicalEmoji(form), emoji);
    }
  });

  it('is unchanged for other text', () => {
    for (const text of [':party:', '+1', '100', 'Acme™', '\ufe0f'])
      assert.equal(canonicalEmoji(text), text);
  });

  it('is the user’s own stored form, then any stored form, then the canonical form', () => {
    const [plain, variant] = ['👍', '👍\ufe0f'];
    assert.equal(
      chooseReactionForm(plain, [{ emoji: plain }, { emoji: variant, me: true }]),
      variant,
    );
    assert.equal(chooseReactionForm(variant, [{ emoji: plain }, { emoji: variant }]), variant);
    assert.equal(chooseReactionForm(plain, [{ emoji: variant }]), variant);
    assert.equal(chooseReactionForm(variant, [{ emoji: '👍🏽', me: true }]), plain);
  });
});
