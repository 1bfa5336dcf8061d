import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import { decodeCommand } from '../../../core/commands/command-codec.ts';
import { ParleyError } from '../../../core/errors.ts';
import { encodeId, encodeUuid, groupConversationRaw, newRawId } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { Statement } from '../../../platform/database/database.ts';
import { listStalls } from '../../../platform/jobs/job.ts';
import { DEFAULT_CHANNELS_JOB } from '../contract.ts';
import { DefaultChannels } from './default-channels.ts';

const createChannelId = (): string =>
  encodeId('cnv', groupConversationRaw(newRawId(1), newRawId(1)));
const toRows = (users: Set<string>): object[] =>
  [...users].slice(0, 100).map((id) => ({ user_id: id }));

describe('default channels', () => {
  let service: DefaultChannels;
  afterEach(() => service.stop());

  it('pause while every user of a batch is locked', async () => {
    const time = new VirtualTime();
    const locked = new Set<string>(Array.from({ length: 100 }, () => encodeUuid(newRawId(1))));
    let turns = 0;
    const query = async ({ name }: Statement): Promise<object[]> =>
      name === 'channels_new_users' && ++turns < 50 ? toRows(locked) : [];
    const probe = { whenExists: () => (fire: () => void) => time.every(1_000, fire) };
    const options = { database: { query }, probe, timers: time, log: NOOP_LOGGER };
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the fakes have only what the jobs use
    service = new DefaultChannels({ ...options, isEnabled: () => false } as never);
    service.start();
    await time.advance(4_000);
    assert.equal(turns, 2);
  });

  it('add every user to the other channels while one fails, and to that channel later', async () => {
    const time = new VirtualTime();
    const [broken, healthy] = [createChannelId(), createChannelId()];
    const members = new Map([broken, healthy].map((id) => [id, new Set<string>()]));
    const waiting = new Set<string>(Array.from({ length: 250 }, () => encodeUuid(newRawId(1))));
    const skipped = new Set<string>();
    let isBroken = true;
    const query = async ({ name }: Statement, values: string[][]): Promise<object[]> => {
      const users = values.at(-1) ?? [];
      if (name === 'channels_new_users') return toRows(waiting);
      if (name === 'channels_list_skipped') return toRows(skipped);
      if (name === 'channels_count_skipped') return skipped.size > 0 ? [{ id: broken }] : [];
      if (name === 'channels_mark_joined')
        return toRows(new Set(users.filter((id) => waiting.delete(id))));
      if (name === 'channels_mark_skipped') for (const id of users) skipped.add(id);
      if (name === 'channels_clear_skipped') for (const id of users) skipped.delete(id);
      return [];
    };
    const broker = {
      findChannels: async () => [broken, healthy],
      isQuarantined: async () => false,
      journal: { readState: async () => ({ conversation: { membersMax: 1_000 } }) },
      async propose(command: Uint8Array) {
        const { key, caller } = decodeCommand(command);
        const channel = encodeId('cnv', key);
        if (isBroken && channel === broken) throw new ParleyError('SHARD_UNAVAILABLE', 'no quorum');
        members.get(channel)?.add(encodeId('usr', caller));
      },
    };
    const probe = { whenExists: () => (fire: () => void) => time.every(1_000, fire) };
    const warnings: string[] = [];
    const log = { ...NOOP_LOGGER, warn: (line: string) => warnings.push(line) };
    const options = { database: { query }, broker, probe, timers: time, log };
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the fakes have only what the jobs use
    service = new DefaultChannels({ ...options, isEnabled: () => true } as never);
    service.start();
    const advance = async (): Promise<unknown[]> => {
      await time.advance(10_000);
      const sizes = [...members.values()].map(({ size }) => size);
      return [...sizes, listStalls(0).get(DEFAULT_CHANNELS_JOB.name)];
    };
    assert.deepEqual(await advance(), [0, 250, 'no quorum']);
    assert.match(warnings.join(), /is full, quarantined or unavailable, /);
    isBroken = false;
    assert.deepEqual(await advance(), [250, 250, undefined]);
  });
});
