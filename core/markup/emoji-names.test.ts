import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { EmojiNames } from './emoji-names.ts';

describe('emoji names', () => {
  const names = new EmojiNames();
  const check = (expected: Readonly<Record<string, string | undefined>>): void => {
    for (const [name, emoji] of Object.entries(expected))
      assert.equal(names.resolve(name), emoji, name);
  };

  it('cover Slack and GitHub, and yield the canonical form', () => {
    check({ robot_face: '🤖', large_green_circle: '🟢', 'flag-de': '🇩🇪', simple_smile: '🙂' });
    check({ robot: '🤖', green_circle: '🟢', '+1': '\u{1f44d}', heart: '\u2764\ufe0f' });
  });

  it('accept skin tones in Slack and Mattermost syntax', () => {
    check({
      '+1::skin-tone-4': '👍🏽',
      '+1_medium_skin_tone': '👍🏽',
      'woman-raising-hand_medium_light_skin_tone': '🙋🏼‍♀️',
      'people_holding_hands::skin-tone-6': '🧑🏿‍🤝‍🧑🏿',
      'handshake::skin-tone-2-3': '🫱🏻‍🫲🏼',
      couple_light_skin_tone_medium_dark_skin_tone: '👩🏻‍🤝‍👨🏾',
      'tada::skin-tone-3': '🎉',
    });
  });

  it('do not include custom emoji', () => {
    check({ partyparrot: undefined, constructor: undefined, 'ours::skin-tone-2': undefined });
  });
});
