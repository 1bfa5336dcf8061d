import assert from 'node:assert/strict';
import type { Info } from '@parley/sdk';
import { describe, it } from 'mocha';
import { isCalledChannel } from './layout.ts';

describe('the workspace layout', () => {
  it('calls a named group a channel, but not a DM or a group DM', () => {
    const infos = [{ kind: 'group' }, { kind: 'direct' }, { kind: 'group', groupDm: true }];
    assert.deepEqual(
      infos.map((info) => isCalledChannel(info as Info, 'workspace')),
      [true, false, false],
    );
  });
});
