import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'mocha';
import { withPreviousNodes } from './previous-nodes.ts';

describe('nodes that were removed from the list', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'parley-former-'));
  after(() => rmSync(dataDir, { recursive: true }));
  const start = (list: Readonly<Record<number, string>>): Record<number, string> => {
    const listed = Object.entries(list).map(([node, address]) => [Number(node), address] as const);
    return Object.fromEntries(withPreviousNodes(dataDir, new Map(listed)));
  };

  it('stay reachable for one more start, unless another node has their address', () => {
    const all = { 1: 'a:1', 2: 'b:1', 3: 'c:1' };
    assert.deepEqual(start(all), all);
    const fewer = { 1: 'moved:1', 4: 'b:1' };
    assert.deepEqual(start(fewer), { ...fewer, 3: 'c:1' });
    assert.deepEqual(start(fewer), fewer);
  });
});
