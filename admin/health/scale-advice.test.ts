import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { loadConfig } from '../../platform/config/config.ts';
import type { Config, Role } from '../../platform/config/config-table.ts';
import { SCALE_SETTINGS } from '../../platform/config/scale-settings.ts';
import { getCodec } from '../../proto/codec.ts';
import { NodeHealthSchema } from '../../proto/gen/parley/admin/v1/troubles_pb.ts';
import { evaluateChecks } from './checks.ts';
import { NodeProbes, type ProbeSources } from './node-probes.ts';
import { listScaleAdvice } from './scale-advice.ts';

const URLS: Readonly<Record<string, string>> = {
  PARLEY_PUSH_REDIS_URL: 'rediss://redis.example',
  PARLEY_SEARCH_URL: 'https://search.example/parley',
  PARLEY_POSTGRES_STANDBY_URL: 'postgresql://standby.example/parley?sslmode=verify-full',
  PARLEY_LINKS_NATS_URL: 'tls://nats.example:4222',
};

function createConfig(lines: readonly string[], roles: Role[] = ['broker', 'gateway']): Config {
  const env: Record<string, string> = {
    PARLEY_POSTGRES_URL: 'postgresql://db.example/parley?sslmode=verify-full',
  };
  for (const [name = '', value = ''] of lines.map((line) => line.split('=')))
    env[name] = URLS[name] ?? value;
  return { ...loadConfig({ flags: [], env, workingDir: '/', readText: () => '' }).config, roles };
}

describe('the advice for a cluster that has outgrown its settings', () => {
  const all = Object.values(SCALE_SETTINGS).flatMap(({ settings }) => settings);

  it('names each missing setting from its size on, until all are set', () => {
    assert.deepEqual(listScaleAdvice(createConfig(all), 3000), []);
    for (const { brokersMin, settings } of Object.values(SCALE_SETTINGS))
      for (const missing of settings) {
        // The preset also turns the trace off.
        const trace = missing === 'PARLEY_PUSH_TRACE=off' ? ['PARLEY_PUSH_TRACE=on'] : [];
        const config = createConfig([...all.filter((line) => line !== missing), ...trace]);
        assert.deepEqual(listScaleAdvice(config, brokersMin - 1), []);
        const named = listScaleAdvice(config, brokersMin).map((note) => note.includes(missing));
        assert.deepEqual(named, [true], missing);
      }
  });

  it('names rarer rotation with its risk, although the preset is set', () => {
    const advice = listScaleAdvice(createConfig(['PARLEY_PRESET=large-cluster']), 3000).join('\n');
    assert.match(advice, /PARLEY_REFRESH_ROTATION_MS=86400000 .* unnoticed for a day longer/);
  });

  it('accepts the individual settings instead of the preset, and an override of the preset', () => {
    for (const lines of [
      ['PARLEY_ACCESS_TOKEN_TTL_MS=3600000', 'PARLEY_LAST_SEEN_STEP_MS=3600000'],
      ['PARLEY_PRESET=large-cluster', 'PARLEY_ACCESS_TOKEN_TTL_MS=600000'],
    ])
      assert.doesNotMatch(listScaleAdvice(createConfig(lines), 3000).join(), /PARLEY_PRESET/);
  });

  it('omits the search engine if search is off', () => {
    const config = createConfig(['PARLEY_FEATURES_OFF=search']);
    assert.doesNotMatch(listScaleAdvice(config, 3000).join(), /SEARCH_URL/);
  });

  it('appears once in the system check, and only for the roles of the nodes', async () => {
    const sources = {
      config: createConfig([], ['broker']),
      membership: { brokers: Array.from({ length: 3000 }, (_, i) => i + 1) },
      store: () => ({ report: () => Promise.resolve({ shards: [] }) }),
      links: () => undefined,
      getCalls: () => ({
        getBackupStatus: () => Promise.resolve({ periodMs: 0 }),
        listTroubles: () => Promise.resolve({ troubles: [] }),
      }),
    };
    const codec = getCodec(NodeHealthSchema);
    const report = await new NodeProbes(sources as unknown as ProbeSources).run(false);
    const system = evaluateChecks({
      nowMs: 0,
      cluster: { nodes: [], shards: [] },
      map: undefined,
      outsiders: [],
      health: new Map([1, 2].map((node) => [node, codec.decode(codec.encode(report))])),
      unchecked: [],
      reported: [],
      losses: { losses: [], splits: [], unchecked: [], repairing: false },
      services: undefined,
    }).checks.find(({ name }) => name === 'system');
    assert.deepEqual(
      [system?.status, system?.notes.map((note) => /PARLEY_\w+/.exec(note)?.[0])],
      ['passed', ['PARLEY_LINKS_NATS_URL', 'PARLEY_ELECTION_TIMEOUT_MS']],
    );
  });
});
