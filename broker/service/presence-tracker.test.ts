import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { EMPTY } from '../../core/bytes.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { QUERY } from '../../core/wire/query.ts';
import { ROUTES_FEATURE } from '../../core/wire/record-flags.ts';
import { RECORD } from '../../core/wire/record.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { getCodec, type Sparse } from '../../proto/codec.ts';
import {
  PresenceAnswerSchema,
  PresenceQuerySchema,
  type PresenceQuery,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import { ANA, BO, buildMessage, DIRECT } from '../runtime/testing/test-commands.ts';
import { TestNode } from '../runtime/testing/test-node.ts';
import { createQueryHandler } from './query-service.ts';

describe('presence on a store that leads a shard again', () => {
  it('withholds the statuses in that shard until gateways report them again', async () => {
    const node = await TestNode.create({
      queries: (reads) => createQueryHandler(reads, NOOP_LOGGER, new VirtualTime()),
    });
    const gateway = node.connectGateway();
    const query = async (request: Sparse<PresenceQuery>): Promise<string[]> => {
      const bytes = getCodec(PresenceQuerySchema).encode(request);
      const id = gateway.query(QUERY['Link.Presence'], ANA, bytes);
      await node.time.settle();
      const { payload } = gateway.findResponse(id) ?? assert.fail();
      const { states } = getCodec(PresenceAnswerSchema).decode(payload);
      return states.map(({ status }) => status).sort();
    };
    const { map, units } = node.store;
    const { shard, log } = units[map.getShard(DIRECT)] ?? assert.fail();
    const other = [ANA, BO].find((user) => map.getShard(user) !== shard.shard) ?? assert.fail();
    const expectStatuses = async (statuses: string[]): Promise<void> => {
      assert.deepEqual(await query({ users: Uint8Array.of(...DIRECT, ...other) }), statuses);
      assert.deepEqual(await query({ known: true }), statuses);
    };
    const report = { user: DIRECT, status: 'online', version: 1, here: true };
    await query({ reports: [report, { ...report, user: other, status: 'busy' }] });
    shard.onLeadershipChange(0);
    shard.onLeadershipChange(log.leaderTerm);
    // The shard starts to lead when it applies an entry.
    log.append([buildMessage(1)]);
    await node.time.advance(1000);
    assert.ok(shard.isLeading);
    await expectStatuses(['busy']);
    await query({ reports: [report] });
    await expectStatuses(['busy', 'online']);
  });
});

describe('presence notices', () => {
  it('contain each change, except for one empty notice to a lagging gateway', async () => {
    const node = await TestNode.create({
      queries: (reads) => createQueryHandler(reads, NOOP_LOGGER, new VirtualTime()),
    });
    const encode = (request: Sparse<PresenceQuery>): Uint8Array =>
      getCodec(PresenceQuerySchema).encode(request);
    const watchers = [0, 1].map((i) => {
      const gateway = node.connectGateway();
      gateway.out.write({ kind: RECORD.routes, extra: ROUTES_FEATURE.notices }, EMPTY);
      const request = encode({ server: `${i}.0`, users: ANA, scoped: true });
      gateway.query(QUERY['Link.Presence'], ANA, request);
      return gateway;
    });
    await node.time.settle();
    node.stall(1);
    const reports = ['online', 'busy'].map((status, i) => ({
      ...{ user: ANA, status, version: i + 1, here: true },
    }));
    node.connectGateway().query(QUERY['Link.Presence'], ANA, encode({ reports }));
    await node.time.settle();
    const statuses = watchers.map((gateway) =>
      gateway
        .getRecords(RECORD.presenceChanged)
        .map(({ payload }) => getCodec(PresenceAnswerSchema).decode(payload).states[0]?.status),
    );
    assert.deepEqual(statuses, [['online', 'busy'], [undefined]]);
  });
});
