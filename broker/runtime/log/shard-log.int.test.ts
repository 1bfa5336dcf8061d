import { describe } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { seededRandom } from '../../../core/testing/seeded-random.ts';
import type { LogEngine, StoredRecord } from '../../../storage-engine/log-engines/contract.ts';
import { MemoryLogs } from '../../../storage-engine/log-engines/memory-log-engine.ts';
import { createRecordCipher } from '../../../storage-engine/log-engines/record-cipher.ts';
import { LogGroup } from '../testing/log-group.ts';
import { shardLogContract } from '../testing/shard-log-contract.ts';
import { EngineManager } from './engine-manager.ts';
import { EngineShardLog } from './engine-shard-log.ts';
import { RaftShardLog } from './raft-shard-log.ts';

const CLUSTER = new Uint8Array(16);

/** While `isDeaf` returns true, the replica can still write to and query the engine, but its feed lags. */
function withLaggingFeed(engine: LogEngine, { time }: LogGroup, isDeaf: () => boolean): LogEngine {
  const feed = engine.createFeed.bind(engine);
  engine.createFeed = (listener) => {
    const held: StoredRecord[] = [];
    const show = (): void => {
      if (!isDeaf() && held.length > 0) listener.onRecords(held.splice(0));
    };
    time.every(5, show);
    return feed({ ...listener, onRecords: (records) => void held.push(...records) });
  };
  return engine;
}

function createEngineGroup(replicas: number, era: number, isWeak: boolean): LogGroup {
  const group = new LogGroup();
  const { time } = group;
  const logs = new MemoryLogs({ timers: time, random: seededRandom(1), isWeak });
  return group.start(replicas, (options, isDeaf) => {
    const engines = new EngineManager({
      options: {
        engines: {
          url: undefined,
          open: () => withLaggingFeed(logs.connect(), group, isDeaf),
          seal: createRecordCipher(new Uint8Array(32), CLUSTER),
        },
        settings: { clusterId: CLUSTER },
        clock: time,
        timers: time,
        log: NOOP_LOGGER,
      },
      countShards: () => 1,
      getLogs: () => [],
      hearsMost: () => !isDeaf(),
      isBehind: () => false,
      schedule: () => undefined,
      onFatal: (error) => {
        throw error;
      },
    });
    const { restored } = options;
    const snapshot = { ...restored.snapshot, keeper: { era, url: 'memory://', position: 0 } };
    return new EngineShardLog({ ...options, engines, restored: { ...restored, snapshot } });
  });
}

describe('RaftShardLog', () => {
  shardLogContract((replicas) => new LogGroup().start(replicas, (it) => new RaftShardLog(it)));
});

describe('EngineShardLog that has not moved', () => {
  shardLogContract((replicas) => createEngineGroup(replicas, 0, false));
});

describe('EngineShardLog on an engine', () => {
  shardLogContract((replicas) => createEngineGroup(replicas, 1, false));
});

describe('EngineShardLog on a weak engine', () => {
  shardLogContract((replicas) => createEngineGroup(replicas, 1, true));
});
