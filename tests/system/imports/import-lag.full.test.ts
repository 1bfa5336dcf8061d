// @covers services/backend/events/lag-scanner services/backend/events/group-monitor broker/service/log-reads
/** An import's events have their original times, which must not count as a consumer group's lag. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import { ROOT } from '../../manual/blocks.ts';
import { ApplicationsFixture } from '../applications/fixture.ts';
import { createServiceToken, TopicReader } from '../../harness/users/topic-reader.ts';

const TOPICS = ['conversation-events', 'group-events', 'group-member-events', 'message-events'];
const HOUR_MS = 3_600_000;

describe('the lag of a consumer group after an import', () => {
  let fixture: ApplicationsFixture;
  before(async () => {
    fixture = await ApplicationsFixture.start();
  });
  after(() => fixture?.stop());

  async function importChannel(name: string, timeMs: number): Promise<void> {
    const { root, dataDir } = fixture.server;
    const folder = join(root, name);
    const created = Math.floor(timeMs / 1000);
    const day = new Date(timeMs).toISOString().slice(0, 10);
    const files = {
      'users.json': ['U1', 'U2'].map((id) => ({ id, name: `user-${id}`, profile: {} })),
      'channels.json': [{ id: `C${created}`, name, created, creator: 'U1', members: ['U1', 'U2'] }],
      [`${name}/${day}.json`]: [{ type: 'message', user: 'U1', text: 'hi', ts: `${created}.0001` }],
    };
    mkdirSync(join(folder, name), { recursive: true });
    for (const [file, content] of Object.entries(files))
      writeFileSync(join(folder, file), JSON.stringify(content));
    const args = [join(ROOT, 'tools/parley.ts'), 'import', folder, '--data-dir', dataDir];
    await promisify(execFile)(process.execPath, args);
  }

  /** Returns the groups that have a lag, and asserts that each lag is in the range. */
  async function listLagging(minMs: number): Promise<readonly string[]> {
    const { groups } = await fixture.admin.listConsumerGroups({});
    const lagging = groups.filter(({ lagMs }) => lagMs > 0);
    assert.deepEqual(
      lagging.filter(({ lagMs }) => lagMs < minMs || lagMs > HOUR_MS),
      [],
    );
    return lagging.map(({ name }) => name);
  }

  it('counts from the import, on every topic and after a restart', async () => {
    const { server } = fixture;
    const token = await createServiceToken(server, 'events:read');
    const shop = await fixture.createApplication('shop');
    for (const topic of TOPICS)
      for (const own of [token, shop.token])
        await new TopicReader(server.url, own, 'g').read(topic);
    await importChannel('old', 1_600_000_000_000);
    await importChannel('recent', Date.now() - 48 * HOUR_MS);
    const receivers = TOPICS.map((topic) => `default/${topic}/g`);
    assert.deepEqual(await listLagging(1), receivers);
    await server.stop();
    const stoppedMs = Date.now();
    await server.start();
    assert.deepEqual(await listLagging(Date.now() - stoppedMs), receivers);
  });
});
