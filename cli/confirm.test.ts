import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { describe, it } from 'mocha';
import { confirm } from './confirm.ts';

describe('a question in the terminal', () => {
  it('is confirmed only by a yes', async () => {
    for (const keys of ['y\n', ' Yes\n', 'n\n', '\n', '']) {
      const stdin = new PassThrough().end(keys);
      const answer = await confirm('Restore anyway?', { stdin, stderr: new PassThrough() });
      assert.equal(answer, /y/i.test(keys), keys);
    }
  });
});
