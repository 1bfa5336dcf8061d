import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { utf8 } from '../../../../core/bytes.ts';
import type { AccessRecord } from '../../../../core/commands/access-changes.ts';
import type { BrokerClient } from '../../../../platform/broker-client/broker-client.ts';
import { toRevocationId } from '../revocation-table.ts';
import { toRevocations } from './conversation-entries.ts';
import { omitRecordedEntries } from './recorded-entries.ts';

describe('the entries that a recovered store needs', () => {
  it('begin with the first entry for each user that the store has not recorded', async () => {
    const records = ['a', 'b', 'b', 'a', 'b', 'c'].map(
      (userId, i): AccessRecord => ({
        ...{ conversationId: 'group', createTimeMs: 0, epoch: 1, index: i + 1, timeMs: i + 1 },
        changes: [{ kind: 'member.banned', userId }],
      }),
    );
    const entries = records.flatMap(toRevocations).map((entry) => ({
      ...{ ...entry, id: toRevocationId(entry.source, entry.key) },
      ...{ detail: {}, position: 0, isUndone: false },
    }));
    const stored = records.filter(({ index }) => index !== 3 && index !== 6);
    const query = async (_method: string, _key: Uint8Array, { after }: { after: number }) => {
      const [next, more] = stored.filter(({ index }) => index > after);
      return { records: [utf8(JSON.stringify(next))], through: next?.index, hasMore: !!more };
    };
    const broker = { query, shardCount: 1 } as unknown as BrokerClient;
    const needed = await omitRecordedEntries({ broker }, [0], entries);
    assert.deepEqual(
      needed.map(({ timeMs }) => timeMs),
      [3, 5, 6],
    );
  });
});
