// @covers broker/runtime broker/consensus
/** Runs the SDK against five simulated nodes while some shards have no majority. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { directConversationRaw, encodeId, getSlot } from '../../core/ids.ts';
import { CaseWorld } from './case-world.ts';
import type { SdkDevice } from './sdk-device.ts';

const SHARDS = 8;
const READERS = 3;

/** Returns the text of the last message in each conversation. */
function readList({ client }: SdkDevice): Record<string, string | undefined> {
  assert.ok(client !== undefined);
  const list = client.conversations({ filter: 'all' });
  list.show(0, 20);
  const { rows } = list.get();
  list.close();
  return Object.fromEntries(rows.map(({ id, last }) => [id, last?.text]));
}

describe('a partial outage', () => {
  it('lets the SDK resume with the healthy shards and catch up on the rest, even across a restart', async () => {
    const world = new CaseWorld({
      seed: 1,
      nodes: 5,
      shards: SHARDS,
      sdkShare: 1,
      trace: undefined,
    });
    const { time, cluster, sdks, users, devices } = world.simulation;
    const advance = (ms: number): Promise<unknown> => time.runUntil(time.nowMs + ms);
    sdks.length = READERS;
    await world.start();
    await time.runUntil(time.nowMs + 60_000, () => sdks.every(({ isSettled }) => isSettled));
    await advance(500);
    for (const sdk of sdks) {
      Object.assign(sdk.habits, { backups: 0, restores: 0 });
      sdk.kill();
    }
    const text = 'sent while the reader was offline';
    for (const [i, { user, userId }] of users.slice(0, READERS).entries())
      for (const [peer, account] of users.entries())
        if (
          world
            .getConversations(i)
            .some((raw) => toId(raw) === toId(directConversationRaw(user, account.user)))
        )
          devices[peer]?.send(`direct:${userId}`, { message: { text: { body: text } } });
    await advance(1000);

    const dead = cluster.getVoters(1).slice(0, 2);
    const lost = world.findShardsWithoutMajority(dead);
    const isLost = (raw: Uint8Array): boolean => lost.includes(getSlot(raw) % SHARDS);
    for (const node of dead) world.stopNode(node, 'kill', 3_600_000);
    await advance(5000);
    // The second run resumes from the token that the first run stored during the outage.
    for (let run = 0; run < 2; run++) {
      for (const sdk of sdks) {
        sdk.kill();
        sdk.start();
      }
      await time.runUntil(time.nowMs + 60_000, () =>
        sdks.every(({ client }) => client?.connection.get().phase === 'live'),
      );
      await advance(1000);
    }
    assert.ok(
      users
        .slice(0, READERS)
        .some(({ user }, i) => !isLost(user) && world.getConversations(i).some(isLost)),
    );
    for (const [i, sdk] of sdks.entries()) {
      const own = world.getConversations(i);
      const { phase, unavailable } = sdk.client?.connection.get() ?? {};
      const list = readList(sdk);
      assert.equal(phase, 'live');
      if (isLost(users[i]?.user ?? new Uint8Array(16)))
        assert.deepEqual(unavailable, { all: true });
      else
        assert.deepEqual(
          unavailable?.conversationIds?.toSorted() ?? [],
          own.filter(isLost).map(toId).toSorted(),
        );
      assert.equal(Object.keys(list).length, own.length);
      for (const raw of own) assert.equal(list[toId(raw)] === text, !isLost(raw));
    }

    world.simulation.faults.heal();
    await time.runUntil(time.nowMs + 60_000, () =>
      sdks.every(({ client }) => client?.connection.get().unavailable === undefined),
    );
    await advance(1000);
    for (const sdk of sdks) {
      assert.equal(sdk.client?.connection.get().unavailable, undefined);
      assert.deepEqual(new Set(Object.values(readList(sdk))), new Set([text]));
    }
    assert.deepEqual(world.simulation.violations, []);
  });
});

function toId(raw: Uint8Array): string {
  return encodeId('cnv', raw);
}
