// @gate
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { MINUTE } from '../../../../core/units.ts';
import type { Database } from '../../../../platform/database/database.ts';
import { mergeReads, type Read } from '../../../../platform/database/merged-reads.ts';
import { PgAccounts } from '../users/pg-accounts.ts';
import { NameEncryption } from '../users/name-encryption.ts';
import { useFreshIdentity } from '../../../../tests/system/accounts/identity-setup.ts';

const HOUR = 60 * MINUTE;

describe('last-seen times with an hourly step', () => {
  const fixture = useFreshIdentity();

  it('send the primary only the updates that are due', async () => {
    const { database } = fixture.stores;
    const sent: string[] = [];
    const query: Database['query'] = (statement, values) => {
      if (statement.allowsStandby !== true)
        sent.push(`${statement.name} ${[values[0]].flat().length}`);
      return database.query(statement, values);
    };
    const accounts = new PgAccounts({ query }, new NameEncryption(database), HOUR);
    const [ann, bob] = [(await fixture.signUp('ann')).tokens, (await fixture.signUp('bob')).tokens];
    const startMs = fixture.node.clock.nowMs() + 48 * HOUR;
    const record = async (annMs: number, bobMs: number): Promise<string[]> => {
      await accounts.recordSeen([
        { ...ann, timeMs: startMs + annMs },
        { ...bob, timeMs: startMs + bobMs },
      ]);
      return sent.splice(0);
    };
    assert.deepEqual(await record(0, 0), ['users_seen 2', 'devices_seen 2']);
    assert.deepEqual(await record(HOUR, HOUR), []);
    assert.deepEqual(await record(HOUR, 2 * HOUR), ['users_seen 1']);
    assert.deepEqual(await record(25 * HOUR, 2 * HOUR), ['users_seen 1', 'devices_seen 1']);
    await fixture.bench.query(fixture.target, "update users set status = 'invisible'");
    assert.deepEqual(await record(27 * HOUR, 4 * HOUR), []);
  });

  it('are looked up in one statement for concurrent batches', async () => {
    const { database } = fixture.stores;
    const reads: Read[] = [];
    const query: Database['query'] = (statement, values) => {
      reads.push({ statement, values });
      return Promise.resolve([]);
    };
    const accounts = new PgAccounts({ query }, new NameEncryption(database), HOUR);
    const { tokens } = await fixture.signUp('ann');
    const timeMs = fixture.node.clock.nowMs();
    await fixture.stores.accounts.recordSeen([{ ...tokens, timeMs }]);
    for (const hours of [0, 2, 25])
      await accounts.recordSeen([{ ...tokens, timeMs: timeMs + hours * HOUR }]);
    const [merged, ...others] = mergeReads(reads);
    assert.ok(merged !== undefined);
    assert.equal(others.length, 0);
    const due = merged.split(await database.query(merged.statement, merged.values));
    assert.deepEqual(
      due.map((rows) => rows.length),
      [0, 1, 2],
    );
  });
});
