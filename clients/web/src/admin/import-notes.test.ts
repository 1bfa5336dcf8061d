import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { isTask } from './import-notes.ts';

describe('a note of an import report', () => {
  it('is a task by its reason, or by its instruction if 0.6.0 stored it', () => {
    const what = 'members with a higher role in the export (kept: change it in Parley)';
    assert.ok(isTask({ what: 'any wording', reason: 'task' }));
    assert.ok(isTask({ what }));
    assert.ok(!isTask({ what, reason: 'unclear-access' }));
    assert.ok(!isTask({ what: 'damaged files' }));
  });
});
