/** Starts nodes for the tests of `parley doctor`, and waits for their health reports. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { formatProblem, listFindings } from '../../cli/findings.ts';
import { waitForSuccess } from '../../core/testing/wait-for.ts';
import { withAdmin } from '../../server/operator/admin-client.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../../platform/postgres/embedded-postgres.ts';
import { defaultConfig } from '../../server/testing/default-config.ts';
import type { AdminCalls } from '../../platform/service/admin-calls.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';

export const WAIT = { timeoutMs: 90_000, intervalMs: 500 };

export class DoctorFixture {
  readonly root: string = mkdtempSync(join(tmpdir(), 'parley-doctor-'));
  readonly #nodes: ServerUnderTest[] = [];
  readonly #databases: EmbeddedPostgres[] = [];

  addNode(env: Readonly<Record<string, string>> = {}): ServerUnderTest {
    const { path } = openKeyFile(join(this.root, 'key'), {
      isDataDirectoryNew: true,
      random: REAL_RANDOM,
    });
    const node = new ServerUnderTest({
      env: {
        PARLEY_KEY_FILE: path,
        PARLEY_NODE_ID: String(this.#nodes.length + 1),
        PARLEY_SHARDS: '2',
        PARLEY_RATE_LIMITS: 'off',
        PARLEY_WEBHOOK_PRIVATE: 'on',
        ...env,
      },
    });
    this.#nodes.push(node);
    return node;
  }

  async startDatabase(): Promise<{ readonly PARLEY_POSTGRES_URL: string }> {
    const postgres = new EmbeddedPostgres({ dataDir: mkdtempSync(join(this.root, 'database-')) });
    this.#databases.push(postgres);
    return { PARLEY_POSTGRES_URL: formatPostgresUrl(await postgres.start()) };
  }

  async remove(): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.remove()));
    await Promise.all(this.#databases.map((postgres) => postgres.stop()));
    rmSync(this.root, { recursive: true, force: true });
  }
}

export function callAdmin<T>(
  { dataDir }: ServerUnderTest,
  call: (admin: AdminCalls) => Promise<T>,
): Promise<T> {
  return withAdmin(defaultConfig({ dataDir }), call);
}

/** Ignores a slow disk, because other tests share it. */
export async function fetchProblems(node: ServerUnderTest): Promise<readonly string[]> {
  const { checks } = await callAdmin(node, (admin) => admin.checkHealth({}));
  return listFindings(checks)
    .map(formatProblem)
    .filter((line) => !line.includes('has a slow disk'));
}

/** Waits until each node reports exactly these problems, in this order. */
export async function expectProblems(
  nodes: readonly ServerUnderTest[],
  ...expected: readonly RegExp[]
): Promise<void> {
  for (const node of nodes)
    await waitForSuccess(async () => {
      const found = await fetchProblems(node);
      const isExpected =
        found.length === expected.length && found.every((line, i) => expected[i]?.test(line));
      assert.ok(isExpected, `expected [${expected.join()}], found:\n${found.join('\n')}`);
    }, WAIT);
}
