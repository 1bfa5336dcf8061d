import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ImportReport } from './import-report.ts';
import { readHistory } from './read-history.ts';
import { createMemoryArchive } from '../testing/memory-archive.ts';
import { ThreadPlanner } from './thread-planner.ts';

async function read(files: Parameters<typeof createMemoryArchive>[0]) {
  const { history } = await readHistory(createMemoryArchive(files), undefined, new ImportReport());
  const messages = [...history.spool.messages('C1')];
  history.spool.close();
  const channels = [...history.conversations.values()].filter(({ isChannel }) => isChannel);
  return { messages, channels: channels.map(({ name }) => name) };
}

describe('importing channels and threads', () => {
  const open = { id: 'C1', name: 'open' };

  it('makes a Slack conversation public only if everyone could read it', async () => {
    const single = await read({
      'channels.json': [open, { id: 'C2', name: 'flagged', is_private: true }],
      'groups.json': [{ id: 'G1', name: 'private' }],
    });
    assert.deepEqual(single.channels, ['open']);
    const grid = await read({
      'org_users.json': [],
      'teams/a/channels.json': [open],
      'teams/b/channels.json': [{ id: 'C2', name: 'other' }],
    });
    assert.deepEqual(grid.channels, []);
  });

  it('makes Mattermost channels public only in an export of one team', async () => {
    for (const [team, expected] of [
      ['a', ['open']],
      ['b', []],
    ] as const) {
      const lines = [
        { type: 'version', version: 1 },
        { type: 'channel', channel: { team: 'a', name: 'open', type: 'O' } },
        { type: 'channel', channel: { team, name: 'private', type: 'P' } },
      ];
      const text = lines.map((line) => JSON.stringify(line)).join('\n');
      assert.deepEqual((await read({ 'import.jsonl': text })).channels, expected);
    }
  });

  it('keeps broadcasts, and orphans, and leaves nested and excess replies out of threads', async () => {
    const roots = [0, 0, 1, -1, ...Array.from({ length: 5000 }, () => 0)];
    const { messages } = await read({
      'channels.json': [open],
      'open/2020-09-13.json': roots.map((root, i) => ({
        ...{
          user: 'U1',
          text: 'hi',
          ts: `${1.6e9 + i}.000000`,
          thread_ts: `${1.6e9 + root}.000000`,
        },
        ...(i === 1 && { subtype: 'thread_broadcast' }),
      })),
    });
    const planner = new ThreadPlanner();
    const planned = messages.map((message) => planner.admit(message) && message.thread);
    assert.deepEqual(planned.slice(0, 5), [false, 'broadcast', false, 'reply', 'reply']);
    assert.equal(planned.filter(Boolean).length, 5001);
  });
});
