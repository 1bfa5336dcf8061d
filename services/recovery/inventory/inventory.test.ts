import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { classifyDataEntry } from './files.ts';

describe('the inventory', () => {
  it('tells a durable entry from its temporary files and from an undeclared one', () => {
    assert.deepEqual(
      ['cluster.json', 'cluster.json.tmp', 'postgres', 'postgres.json', 'other.json'].map(
        classifyDataEntry,
      ),
      ['durable', 'temporary', 'durable', 'temporary', undefined],
    );
  });
});
