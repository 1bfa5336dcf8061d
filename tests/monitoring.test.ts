/** Checks that the dashboards and alert rules in deploy/monitoring use only metrics that servers export. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, it } from 'mocha';
import { collectDefaultMetrics, Registry } from '@prometheus-io/client';

const ROOT = fileURLToPath(new URL('../', import.meta.url));
/** A metric name has at least three parts, unlike a schema name such as `parley_log`. */
const METRIC = /\bparley_[a-z]+_[a-z_]*/g;
/** The suffixes that Prometheus adds to a histogram's name. */
const PART = /_(?:bucket|count|sum)$/;

const read = (path: string): string => readFileSync(`${ROOT}${path}`, 'utf8');

/** The reference is generated from the metric definitions, and `npm run check` verifies that it is current. */
function collectMetricNames(): ReadonlySet<string> {
  const process = new Registry();
  collectDefaultMetrics({ register: process, prefix: 'parley_process_' });
  const rows = read('docs/reference/metrics.md').matchAll(/^\| `(parley_\w+)`/gm);
  return new Set([
    ...process.getMetricsAsArray().map(({ name }) => name),
    ...[...rows].map(([, name = '']) => name),
  ]);
}

describe('monitoring', () => {
  const known = collectMetricNames();

  for (const file of ['alerts.yml', 'alerts.test.yml', 'well.json', 'slow.json'])
    it(`${file} references only metrics that exist`, () => {
      const named = new Set(read(`deploy/monitoring/${file}`).match(METRIC));
      assert.ok(named.size > 10, 'it names some');
      for (const name of named)
        assert.ok(known.has(name) || known.has(name.replace(PART, '')), name);
    });

  it('`parley doctor` reads only metrics that exist', () => {
    const named = read('admin/problems.ts').match(METRIC) ?? [];
    assert.ok(named.length > 2);
    for (const name of named) assert.ok(known.has(name), name);
  });

  it('the operations guides name only metrics that exist', () => {
    const text = globSync('docs/{install,operate}/*.md', { cwd: ROOT }).map(read).join('\n');
    for (const name of new Set(text.match(METRIC)))
      assert.ok(name.endsWith('_') || known.has(name), name);
  });

  it('each alert says what to do', () => {
    const rules = read('deploy/monitoring/alerts.yml').split('- alert: ').slice(1);
    for (const rule of rules) assert.match(rule, /what_to_do: ['"].{20,}['"]/, rule.slice(0, 40));
  });
});
