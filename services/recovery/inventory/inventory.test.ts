import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { classifyDataEntry } from './files.ts';
import { SCHEMAS } from './tables.ts';

describe('the inventory', () => {
  it('declares exactly the tables that the migrations create', () => {
    for (const { migrations, tables } of SCHEMAS.filter((one) => one.migrations.length > 0)) {
      const created = migrations.flatMap(({ sql }) =>
        Array.from(
          sql.matchAll(/create table (?:if not exists )?(?:\w+\.)?(\w+)/gi),
          ([, name = '']) => name,
        ),
      );
      assert.deepEqual(Object.keys(tables).toSorted(), created.toSorted());
    }
  });

  it('tells a durable entry from its temporary files and from an undeclared one', () => {
    assert.deepEqual(
      ['cluster.json', 'cluster.json.tmp', 'postgres', 'postgres.json', 'other.json'].map(
        classifyDataEntry,
      ),
      ['durable', 'temporary', 'durable', 'temporary', undefined],
    );
  });
});
