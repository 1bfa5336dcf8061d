import assert from 'node:assert/strict';
import { it } from 'mocha';
import { formatSystemUser } from './operator-name.ts';

it('records the user who became root to run a command in the audit log', () => {
  const named = ['root (ana)', 'ana', ''].map(formatSystemUser);
  assert.deepEqual(named, ['system ana', 'system ana', 'system']);
});
