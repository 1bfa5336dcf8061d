import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { sanitizeBody } from '../encrypted/sanitize-content.ts';
import { createPoll, tallyVotes } from './polls.ts';

describe('polls', () => {
  const poll = { question: 'Lunch?', options: ['Soup', 'Salad'], multiple: false };

  it('count a user once in a single-choice poll, and once per option otherwise', () => {
    const reactors = [
      { userId: 'ana', emojis: ['2️⃣', '1️⃣', '1\u20e3'] },
      { userId: 'bo', emojis: ['0️⃣', '3️⃣', '🔟', '👍'] },
    ];
    assert.deepEqual(tallyVotes(poll, reactors), [['ana'], []]);
    assert.deepEqual(tallyVotes({ ...poll, multiple: true }, reactors), [['ana'], ['ana']]);
  });

  it('are decrypted as plain text if the text numbers the options differently', () => {
    const { text } = createPoll({ ...poll, options: ['Salad', 'Soup'] });
    assert.equal(
      sanitizeBody({ message: { poll, text: text ?? assert.fail() } }).message?.poll,
      undefined,
    );
  });

  it('are decrypted only from a new message whose text lists the options', () => {
    const message = createPoll(poll);
    assert.deepEqual(sanitizeBody({ message }).message, message);
    assert.deepEqual(sanitizeBody({ edit: { target: { sequence: 1 }, message } }).edit?.message, {
      text: message.text,
    });
    assert.equal(
      sanitizeBody({ message: { poll, text: { body: 'Lunch?' } } }).message?.poll,
      undefined,
    );
  });
});
