/** The `migrate` benchmark: migrates a tenth of the given megabytes, and then the full amount. Prints one line of JSON. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { round } from '../../bench/load/fleet.ts';
import { LOAD_SETTINGS } from '../harness/settings.ts';
import { fillServer } from './stored-data.ts';
import type { MigrationReport } from '../../services/recovery/migration/migrate-node.ts';
import { waitForExit, CliRunner } from '../harness/cli.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { ExternalPostgres } from './external-postgres.ts';

type Measurement = Record<'megabytes' | 'rows' | 'files' | 'seconds' | 'peakRssMb', number>;

async function measure(megabytes: number): Promise<Measurement> {
  const server = new ServerUnderTest({ env: { ...LOAD_SETTINGS, PARLEY_RATE_LIMITS: 'off' } });
  const cli = new CliRunner(server);
  const postgres = new ExternalPostgres();
  try {
    const [url] = await Promise.all([postgres.create('bench'), server.start()]);
    const token = await cli.run([
      'token',
      'create',
      '--name',
      'bench',
      '--scope',
      'server',
      '--json',
    ]);
    await fillServer(server.url, (JSON.parse(token.out) as { text: string }).text, megabytes);
    await server.stop();
    const startMs = performance.now();
    const child = cli.start([
      'migrate',
      '--to-postgres',
      url,
      '--to-media-dir',
      join(server.root, 'share'),
      '--json',
    ]);
    let peakKib = 0;
    const sampler = setInterval(() => {
      const status = readFileSync(`/proc/${child.pid}/status`, 'utf8');
      peakKib = Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? peakKib);
    }, 50);
    child.once('exit', () => clearInterval(sampler));
    const { code, out, output } = await waitForExit(child);
    assert.equal(code, 0, output);
    const { database, files } = JSON.parse(out) as MigrationReport;
    assert.ok(database && files);
    const seconds = round((performance.now() - startMs) / 1000);
    return {
      megabytes,
      rows: database.rows,
      files: files.files,
      seconds,
      peakRssMb: Math.round((peakKib * 1024) / 1e6),
    };
  } finally {
    await server.remove();
    await postgres.remove();
  }
}

const small = await measure(Math.ceil(Number(process.argv[2]) / 10));
const large = await measure(small.megabytes * 10);
const ratios = {
  timeRatio: round(large.seconds / small.seconds),
  memoryRatio: round(large.peakRssMb / small.peakRssMb),
};
process.stdout.write(`${JSON.stringify({ small, large, ...ratios })}\n`);
