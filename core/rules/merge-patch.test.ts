import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { mergePatch } from './merge-patch.ts';

describe('a JSON merge patch', () => {
  it('merges objects, removes nulls and replaces everything else', () => {
    for (const [target, patch, result] of [
      ['{"a":{"b":1,"c":2},"n":null}', '{"a":{"b":null,"d":3}}', '{"a":{"c":2,"d":3},"n":null}'],
      ['{"a":[1,2]}', '{"a":[null]}', '{"a":[null]}'],
      ['{"a":[1]}', '{"a":{"b":{"c":null}}}', '{"a":{"b":{}}}'],
      ['{}', '{"__proto__":{"a":1}}', '{"__proto__":{"a":1}}'],
    ] as const)
      assert.equal(
        JSON.stringify(mergePatch(JSON.parse(target), JSON.parse(patch) as object)),
        result,
      );
  });
});
