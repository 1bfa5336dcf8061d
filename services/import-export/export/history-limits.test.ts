import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newRawId } from '../../../core/ids.ts';
import { exportConversation } from './conversation-lines.ts';

describe('history limits in an export', () => {
  it('hide the messages from before a member joined, although the clock was ahead for them', async () => {
    const timesMs = [1000, 2000, 900_000, 500, 3000, 950_000];
    const rows = timesMs.map((timeMs, i) => ({ sequence: i + 1, timeMs }));
    const members = [1, 2, 4, 5, 6].map((historyFrom) => ({
      user: newRawId(1),
      historyFrom,
      joinTimeMs: timesMs[historyFrom - 1],
    }));
    const conversation = { kind: 'group', creatorUserId: '', createTimeMs: 1000 };
    const broker = {
      journal: { readState: async () => ({ conversation, members, first: 1 }) },
      readDetails: async () => ({ key: '', removedUserIds: [], restrictions: [] }),
      pages: {
        messages: async (_: unknown, { after }: { after: number }) => ({
          messages: rows.slice(after, after + 3),
        }),
      },
    };
    const lines = exportConversation(
      broker as unknown as Parameters<typeof exportConversation>[0],
      { raw: newRawId(1), reader: undefined, owner: undefined },
      { people: new Set(), files: [], paths: new Map() },
    );
    const line = JSON.parse(String((await lines.next()).value)) as {
      members: { historyFromMs?: number }[];
    };
    assert.deepEqual(
      line.members.map(({ historyFromMs }) => historyFromMs),
      [undefined, 2000, 900_000, 900_000, 950_000],
    );
  });
});
