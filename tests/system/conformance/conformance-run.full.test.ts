// @no-rerun
// @covers conformance/ api/ gateways/
/** Runs the conformance program as a server operator would: every case on every transport. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'mocha';
import { ClusterProcess } from '../../harness/cluster-process.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { IS_SOAK } from '../../../core/testing/soak.ts';
import { GENEROUS, listFailures, PROGRAM, runConformance } from './conformance-program.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const CASES = new URL('../../../conformance/cases.md', import.meta.url);
const TRANSPORTS = 7;
/** Cases that a client cannot trigger on its own. */
const OUTSIDE = [5, 19, 25, 30, 31, 62];

/** A server with low group and rate limits. */
const NARROW = {
  PARLEY_GROUP_MEMBERS_MAX: '5',
  PARLEY_REQUEST_RATE: '300',
};
const NARROW_CASES = [48, 57];
/** This case needs tokens so short-lived that they would expire during other cases on a busy machine. */
const EXPIRY_CASE = 22;
/** A server on which the operator has disabled optional features. */
const BARE = { ...GENEROUS, PARLEY_FEATURES_OFF: 'edit,media,profiles' };
/** Cases that cover editing. */
const OFF_CASES = [33, 34, 35];
/** The case that applies only to a server with a disabled feature. */
const SWITCHED_CASE = 65;
/** Cases that cover ordering, repeated sends, and messages read elsewhere. */
const CLUSTER_CASES = [1, 2, 6, 9, 12, 17, 18, 19, 23, 25, 26, 32, 39, 43, 49];

describe('npm run conformance', function () {
  this.timeout(900_000);
  const servers = [GENEROUS, NARROW, BARE].map((env) => new ServerUnderTest({ env }));
  const [wide, narrow, bare] = servers;
  before(async () => {
    await Promise.all(servers.map((server) => server.start()));
  });
  after(async () => {
    await Promise.all(servers.map((server) => server.remove()));
  });

  it('runs every case, and all of them pass on every transport', async () => {
    const { code, report } = await runConformance(['--url', wide?.url ?? '']);
    assert.deepEqual(listFailures(report), []);
    assert.equal(code, 0);
    assert.equal(report.carriers.length, TRANSPORTS);
    const listed = [...readFileSync(CASES, 'utf8').matchAll(/^(\d+) (.+)$/gm)];
    assert.deepEqual(
      report.cases.map(({ number, title }) => [String(number), title]),
      listed.map(([, number, title]) => [number, title]),
    );
    for (const { verdicts } of report.cases)
      assert.deepEqual(Object.keys(verdicts).toSorted(), [...report.carriers].toSorted());
    const needy = report.cases.filter(({ verdicts }) =>
      Object.values(verdicts).some(({ is }) => is === 'needs'),
    );
    assert.deepEqual(
      needy.map(({ number }) => number),
      [...OUTSIDE, ...NARROW_CASES, EXPIRY_CASE, SWITCHED_CASE].toSorted((a, b) => a - b),
    );
  });

  it('passes without editing and profiles, skipping their cases', async () => {
    const cases = IS_SOAK ? [] : ['--cases', ...[...OFF_CASES, SWITCHED_CASE].map(String)];
    const { code, report } = await runConformance(['--url', bare?.url ?? '', ...cases]);
    assert.deepEqual(listFailures(report), []);
    assert.equal(code, 0);
    const getVerdicts = (number: number): string[] => {
      const found = report.cases.find((one) => one.number === number);
      return [...new Set(Object.values(found?.verdicts ?? {}).map(({ is }) => is))];
    };
    for (const number of OFF_CASES) assert.deepEqual(getVerdicts(number), ['later'], `${number}`);
    assert.deepEqual(getVerdicts(SWITCHED_CASE), ['passed']);
  });

  it('checks tokens, groups and rates on a server with low limits', async () => {
    assert.ok(narrow !== undefined);
    const check = async (cases: readonly number[]): Promise<void> => {
      const flags = ['--url', narrow.url, '--cases', ...cases.map(String)];
      const { code, report } = await runConformance(flags);
      assert.deepEqual(listFailures(report), []);
      assert.equal(code, 0);
      assert.equal(report.counts.needs, 0);
    };
    await check(NARROW_CASES);
    await narrow.stop();
    await narrow.start({ PARLEY_ACCESS_TOKEN_TTL_MS: '9000' });
    await check([EXPIRY_CASE]);
  });

  if (IS_SOAK)
    it('checks a cluster through a load balancer that routes each request to any node', async () => {
      const cluster = await ClusterProcess.start();
      try {
        // Nodes only discover each other by polling every few seconds.
        for (const { url } of cluster.nodes)
          await waitFor(async () => (await fetchGateways(url)).length >= cluster.nodes.length);
        const { code, report } = await runConformance([
          '--url',
          cluster.url,
          '--cases',
          ...CLUSTER_CASES.map(String),
        ]);
        assert.deepEqual(listFailures(report), []);
        assert.equal(code, 0);
        assert.equal(report.counts.needs, 0);
      } finally {
        await cluster.remove();
      }
    });

  it('explains why a server cannot be checked', async () => {
    const placeholder = createServer().listen(0, '127.0.0.1');
    await once(placeholder, 'listening');
    const { port } = placeholder.address() as AddressInfo;
    placeholder.close();
    const child = spawn(process.execPath, [PROGRAM, '--url', `http://127.0.0.1:${port}`]);
    const exited = once(child, 'exit') as Promise<[number]>;
    const [output, [code]] = await Promise.all([text(child.stderr), exited]);
    assert.match(output, /^Cannot test the server: .*ECONNREFUSED/);
    assert.equal(code, 1);
  });
});

async function fetchGateways(url: string): Promise<readonly unknown[]> {
  return (await (await fetch(`${url}/v1/gateways`)).json()) as readonly unknown[];
}
