import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { decodeArrival, type Arrival } from '../../core/wire/link-payload.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { QUERY } from '../../core/wire/query.ts';
import { RECORD } from '../../core/wire/record.ts';
import { getCodec } from '../../proto/codec.ts';
import { ArrivalsQuerySchema } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import { testId } from '../conversation/test-kit.ts';
import type { StoreReads } from '../runtime/store-reads.ts';
import { ANA, BO } from '../runtime/testing/test-commands.ts';
import { TestCluster } from '../runtime/testing/test-cluster.ts';
import type { TestGateway } from '../runtime/testing/test-gateway.ts';
import { TestNode } from '../runtime/testing/test-node.ts';
import { Arrivals } from './arrivals.ts';
import { createQueryHandler } from './query-service.ts';

const PHONE = testId(7, 7);
const NO_PLACE = { index: 0, count: 0 };

async function assignPosition(arrivals: Arrivals, reads: StoreReads): Promise<Arrival> {
  const connection = { user: ANA, device: PHONE, ...NO_PLACE };
  const { response } = await arrivals.assignPositions(
    { reads, caller: { user: ANA, device: PHONE } },
    { connections: [connection] },
  );
  const [place] = 'places' in response ? (response.places ?? []) : [];
  const { index = 0, count = 0 } = place as Partial<Arrival>;
  return { index, count };
}

describe('device connection order', () => {
  it('increases with each connection and keeps increasing under a new leader', async () => {
    const cluster = await TestCluster.create(3, { limits: { shards: 4 } });
    const shard = cluster.node(1).store.map.getShard(ANA);
    const queryPosition = async (arrivals: Arrivals): Promise<Arrival> => {
      const { store } = cluster.node(cluster.getLeaders()[shard] ?? 0);
      const answer = assignPosition(arrivals, store.reads);
      let isThere = false;
      void answer.then(() => (isThere = true));
      await cluster.until(() => isThere);
      return answer;
    };
    const before = new Arrivals(cluster.node(1).time);
    const [first, second] = [await queryPosition(before), await queryPosition(before)];
    assert.equal(second.index, first.index);
    assert.ok(second.count > first.count);
    cluster.kill(cluster.getLeaders()[shard] ?? 0);
    await cluster.until(() => cluster.getLeaders()[shard] !== undefined);
    assert.ok((await queryPosition(new Arrivals(cluster.node(2).time))).index > second.index);
  });

  it('is reported to the user’s other gateways, but not to those that never requested it', async () => {
    const node = await TestNode.create({
      queries: (reads) => createQueryHandler(reads, NOOP_LOGGER, new VirtualTime()),
    });
    const [one, other, silent, elsewhere] = Array.from({ length: 4 }, () =>
      node.connectGateway(),
    ) as [TestGateway, TestGateway, TestGateway, TestGateway];
    for (const gateway of [one, other, silent]) gateway.addRoutes([[11, ANA]]);
    elsewhere.addRoutes([[12, BO]]);
    const query = getCodec(ArrivalsQuerySchema);
    const queryPosition = (gateway: TestGateway, place: Arrival): number => {
      const connections = [{ user: ANA, device: PHONE, ...place }];
      return gateway.query(QUERY['Link.Arrivals'], ANA, query.encode({ connections }));
    };
    queryPosition(other, NO_PLACE);
    queryPosition(elsewhere, NO_PLACE);
    queryPosition(one, { index: 5, count: 6 });
    await node.time.settle();
    const [pushed] = other.getRecords(RECORD.arrival);
    assert.equal(pushed?.handle, 11);
    const arrival = decodeArrival(pushed?.payload ?? new Uint8Array());
    assert.deepEqual({ ...arrival }, { device: PHONE, index: 5, count: 6 });
    assert.deepEqual(silent.getRecords(RECORD.arrival), []);
    assert.deepEqual(elsewhere.getRecords(RECORD.arrival), []);
  });
});
