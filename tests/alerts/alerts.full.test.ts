// @requires promtool
// @covers deploy/monitoring
/**
 * Tests the alert rules in deploy/monitoring with Prometheus's own test tool. Each rule's scenarios must trigger that
 * rule and no others.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, it } from 'mocha';

const FOLDER = fileURLToPath(new URL('../../deploy/monitoring/', import.meta.url));
const run = promisify(execFile);

describe('alert rules', () => {
  it('are valid for Prometheus and fire when they should', async () => {
    await run('promtool', ['check', 'rules', 'alerts.yml'], { cwd: FOLDER });
    await run('promtool', ['test', 'rules', 'alerts.test.yml'], { cwd: FOLDER });
  });

  it('come with dashboards whose queries are valid for Prometheus', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'parley-panels-'));
    try {
      const queries = ['well.json', 'slow.json'].flatMap((file) => {
        const text = readFileSync(`${FOLDER}${file}`, 'utf8');
        const { panels } = JSON.parse(text) as {
          readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[];
        };
        return panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));
      });
      assert.ok(queries.length > 20);
      // Grafana substitutes these variables before it runs a query.
      const rules = queries.map((query, i) => ({
        record: `panel_${i}`,
        expr: query.replaceAll('$job', 'parley').replaceAll('$__rate_interval', '5m'),
      }));
      const file = join(folder, 'panels.yml');
      writeFileSync(file, JSON.stringify({ groups: [{ name: 'panels', rules }] }));
      await run('promtool', ['check', 'rules', file]);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it('each have a test case', () => {
    const rules = readFileSync(`${FOLDER}alerts.yml`, 'utf8').matchAll(/- alert: (\w+)/g);
    const histories = readFileSync(`${FOLDER}alerts.test.yml`, 'utf8');
    for (const [, name = ''] of rules) assert.ok(histories.includes(`- name: ${name}\n`), name);
  });
});
