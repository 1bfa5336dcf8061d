import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { restoreCommand } from './restore-command.ts';

describe('parley restore --undo', () => {
  it('does not read a second ID as the location', async () => {
    const ids = ['3fa9c0d1e2b34455', '91b7e02c55d3a6f8'];
    await assert.rejects(
      restoreCommand().parseAsync(['--undo', ...ids], { from: 'user' }),
      new RegExp(`as in --undo ${ids.join()}$`),
    );
  });
});
