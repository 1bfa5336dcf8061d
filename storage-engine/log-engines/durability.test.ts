import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Durability } from './contract.ts';
import { assessKafkaDurability } from './kafka-topics.ts';
import { assessPostgresDurability } from './postgres-driver.ts';

/** Returns the durability guarantee, followed by the advice from each warning. */
const summarize = ({ promise, warnings }: Durability): string[] => [
  promise,
  ...warnings.map((warning) => warning.replace(/.*: /, '')),
];

describe('durability guarantees of log engine settings', () => {
  it('PostgreSQL', () => {
    const sound = { fsync: 'on', synchronous_commit: 'on', synchronous_standby_names: 'one, two' };
    const on = 'set synchronous_commit = on';
    const cases: [Partial<typeof sound>, ...string[]][] = [
      [{}, 'synced on the primary and synced on 1 standby'],
      [
        { synchronous_standby_names: 'ANY 2 (a, b, c)' },
        'synced on the primary and synced on 2 standbys',
      ],
      [{ synchronous_standby_names: '' }, 'synced on the primary', 'set synchronous_standby_names'],
      [{ synchronous_commit: 'local' }, 'synced on the primary', on],
      [
        { synchronous_commit: 'remote_write' },
        'synced on the primary and written on 1 standby',
        on,
      ],
      [{ synchronous_commit: 'off' }, 'in the memory of the primary', on],
      [{ fsync: 'off' }, 'written on the primary and synced on 1 standby', 'set fsync = on'],
    ];
    for (const [changed, ...gist] of cases)
      assert.deepEqual(
        summarize(assessPostgresDurability(new Map(Object.entries({ ...sound, ...changed })))),
        gist,
      );
    assert.match(assessPostgresDurability(new Map()).warnings.join(), /does not report/);
  });

  // https://docs.redpanda.com/current/develop/produce-data/configure-producers/
  it('Redpanda, and brokers that do not report their settings', () => {
    const gist = (settings: Record<string, string>): string[] =>
      summarize(
        assessKafkaDurability({
          topic: 't',
          replicas: 3,
          settings: new Map(Object.entries(settings)),
        }),
      );
    for (const caching of ['false', 'disabled'])
      assert.deepEqual(gist({ 'write.caching': caching }), ['synced on 2 brokers or more']);
    assert.deepEqual(gist({ 'write.caching': 'true' }), [
      'in the memory of 2 brokers or more',
      'set write.caching=false',
    ]);
    assert.deepEqual(gist({}), ['acknowledged by brokers that do not report their durability']);
  });

  it('Kafka', () => {
    const of = (changed: Record<string, string>): Durability => {
      const all = {
        'flush.messages': '1',
        'min.insync.replicas': '2',
        'retention.ms': '-1',
        ...changed,
      };
      return assessKafkaDurability({
        topic: 't',
        replicas: 3,
        settings: new Map(Object.entries(all)),
      });
    };
    const [two, unclean] = ['synced on 2 brokers or more', 'unclean.leader.election.enable'];
    const cases: [Record<string, string>, ...string[]][] = [
      [{}, two],
      [{ 'flush.messages': '1000' }, 'in the memory of 2 brokers or more', 'set flush.messages=1'],
      [{ 'min.insync.replicas': '1' }, 'synced on 1 broker', 'set min.insync.replicas=2'],
      [{ [unclean]: 'true' }, two, `set ${unclean}=false`],
      [{ 'retention.bytes': '1000000' }, two, 'set retention.bytes=-1'],
    ];
    for (const [changed, ...gist] of cases) assert.deepEqual(summarize(of(changed)), gist);
    assert.throws(() => of({ 'cleanup.policy': 'compact,delete' }), /is compacted/);
    assert.throws(() => of({ 'max.message.bytes': '65536' }), /rejects large records/);
  });
});
