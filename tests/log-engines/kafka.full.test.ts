// @requires jdk maven openssl
// @no-rerun
// @covers storage-engine/log-engines broker/runtime/log
/** Tests the Kafka driver against a real Apache Kafka, with TLS and a password. */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import {
  AclOperations,
  AclPermissionTypes,
  Admin,
  ResourcePatternTypes,
  ResourceTypes,
} from '@platformatic/kafka';
import { after, before, describe, it } from 'mocha';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { openLogEngine } from '../../platform/data-directory/open-log-engine.ts';
import type { Durability } from '../../storage-engine/log-engines/contract.ts';
import {
  matchesError,
  LOGS,
  testLogEngineContract,
  withRetry,
} from '../../storage-engine/log-engines/testing/log-engine-contract.ts';
import { KafkaUnderTest } from '../kafka/kafka-under-test.ts';
import { EngineCluster } from './engine-cluster.ts';

const WAIT_MS_MAX = 60_000;
/** Restricts only the topics that have ACLs. */
const AUTHORIZER = `authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
allow.everyone.if.no.acl.found=true`;

describe('logs in Apache Kafka', () => {
  const kafka = new KafkaUnderTest();
  const buildUrl = (prefix: string): string => kafka.url.replace('/test?', `/${prefix}?`);
  let prefixes = 0;
  before(async () => {
    await kafka.prepare(AUTHORIZER);
    await kafka.start();
  });
  after(() => kafka.remove());

  async function getDurability(url: string, shards: number = LOGS.shards): Promise<Durability> {
    const engine = await openLogEngine(url);
    try {
      return await withRetry(() => engine.open({ ...LOGS, shards }));
    } finally {
      await engine.close();
    }
  }

  describe('the contract', () => {
    testLogEngineContract(() => {
      const url = buildUrl(`contract${prefixes++}`);
      return {
        connect: () => openLogEngine(url),
        waitUntil: async (holds, what) => {
          await waitFor(holds, what, { timeoutMs: WAIT_MS_MAX });
        },

        withOutage: async (meanwhile) => {
          await kafka.kill();
          try {
            await meanwhile();
          } finally {
            await kafka.start();
          }
        },
      };
    });
  });

  it('creates a topic that is synced and retains everything, and warns about weaker settings of an operator’s topic', async () => {
    const own = await getDurability(buildUrl('own'));
    assert.equal(own.promise, 'synced on 1 broker');
    assert.match(own.warnings.join('\n'), /^the topic own.log has one replica.*$/);
    const admin = new Admin({ clientId: 'test', bootstrapBrokers: [kafka.address] });
    await admin.createTopics({ topics: ['plain.log'], partitions: LOGS.shards, replicas: 1 });
    await admin.createTopics({ topics: ['narrow.log'], partitions: 2, replicas: 1 });
    await admin.close();
    const plain = await getDurability(buildUrl('plain'));
    assert.equal(plain.promise, 'in the memory of 1 broker');
    assert.match(
      plain.warnings.join('\n'),
      /flush.messages=1\n.*one replica.*\n.*retention.ms=-1$/,
    );
    await assert.rejects(
      getDurability(buildUrl('narrow')),
      matchesError('BAD_FIELD', /has 2 partitions/),
    );
  });

  it('names the permission that it lacks after a shard split, and accepts partitions from the operator', async () => {
    const [url, name, count] = [buildUrl('fixed'), 'fixed.log', 2 * LOGS.shards];
    const admin = new Admin({ clientId: 'test', bootstrapBrokers: [kafka.address] });
    const acl = {
      resourceType: ResourceTypes.TOPIC,
      resourceName: name,
      resourcePatternType: ResourcePatternTypes.LITERAL,
      principal: 'User:parley',
      host: '*',
    };
    try {
      await admin.createAcls({
        creations: [
          { ...acl, operation: AclOperations.ALL, permissionType: AclPermissionTypes.ALLOW },
          { ...acl, operation: AclOperations.ALTER, permissionType: AclPermissionTypes.DENY },
        ],
      });
      await getDurability(url);
      await assert.rejects(
        getDurability(url, count),
        matchesError('BAD_FIELD', /grant the user Alter/),
      );
      await admin.createPartitions({ topics: [{ name, count, assignments: null }] });
      await waitFor(() => getDurability(url, count).catch(() => undefined), 'the new partitions');
    } finally {
      await admin.close();
    }
  });

  if (IS_SOAK)
    it('loses no acknowledged message when Kafka is killed and restarted while users write to three nodes', async () => {
      const nodes = new EngineCluster();
      const admin = new Admin({ clientId: 'test', bootstrapBrokers: [kafka.address] });
      try {
        await nodes.start(buildUrl('cluster'));
        await nodes.assertSurvives([
          async () => {
            await kafka.kill();
            await kafka.start();
          },
        ]);
        const partitions = Array.from({ length: 16 }, (_, at) => ({
          partitionIndex: at,
          timestamp: -1n,
        }));
        const [ends] = await admin.listOffsets({ topics: [{ name: 'cluster.log', partitions }] });
        const records = ends?.partitions.reduce((sum, { offset }) => sum + Number(offset), 0) ?? 0;
        assert.ok(records > 50, 'the messages went through the engine');
      } finally {
        await admin.close();
        await nodes.remove();
      }
    });

  it('reports a wrong password or CA without revealing the password', async () => {
    const wrong: [string, RegExp][] = [
      [buildUrl('own').replace('s%40cret', 's%40cret2'), /invalid credentials/],
      [buildUrl('own').replace(/&ca=.*/, ''), /self.signed certificate/],
    ];
    for (const [url, words] of wrong) {
      const thrown: unknown = await getDurability(url).catch((error: unknown) => error);
      assert.ok(matchesError('BAD_FIELD', words)(thrown), inspect(thrown));
      assert.doesNotMatch(inspect(thrown, { depth: 20, showHidden: true }), /cret/);
    }
  });
});
