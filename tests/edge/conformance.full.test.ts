// @requires go
// @no-rerun
// @covers gateways/edge gateways/live/sessions server/edge examples/go-gateway
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { Example } from '../languages/example.ts';
import {
  GENEROUS,
  listFailures,
  runConformance,
} from '../system/conformance/conformance-program.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { createServiceToken } from '../system/server-api/backend.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { connect, createEdge, getGrpcAddress, readMetric } from './edge-fixture.ts';

describe('an edge and the example gateway in Go', function () {
  this.timeout(900_000);
  const node = new ServerUnderTest({ env: GENEROUS });
  const edge = createEdge();
  const example = new Example('go-gateway', 'examples');
  let gateway: ChildProcess | undefined;
  let host = '';
  before(async () => {
    await node.start();
    const token = await createServiceToken(node, 'edge');
    await edge.start({
      PARLEY_EDGE_UPSTREAMS: `grpc://${getGrpcAddress(node)}`,
      PARLEY_EDGE_TOKEN: token,
    });
    await example.run(example.findCommand('go tool'));
    await example.run(example.findCommand('go build'));
    const command = example
      .findCommand('PARLEY_EDGE_TOKEN=')
      .replace('pst_…', token)
      .replace(':8090', ':0')
      .replace('127.0.0.1:8081', getGrpcAddress(node));
    gateway = spawn('env', command.split(' '), { cwd: example.folder });
    let log = '';
    gateway.stderr?.on('data', (bytes: Buffer) => (log += bytes.toString()));
    host = await waitFor(
      () => /ws:\/\/([^/]+).*ready: true/s.exec(log)?.[1],
      () => log,
    );
  });
  after(async () => {
    gateway?.kill();
    example.remove();
    await Promise.all([edge.remove(), node.remove()]);
  });

  it('pass the conformance suite and leave no session open (R188)', async () => {
    const flags = ['--websocket-url', `ws://${host}/v1/ws`, '--transport', 'WebSocket'];
    // The runs use separate accounts, so they can overlap to save time.
    const [viaEdge, viaGo] = await Promise.all([
      runConformance(['--url', edge.url]),
      runConformance(['--url', node.url, ...flags]),
    ]);
    const failures = { edge: listFailures(viaEdge.report), go: listFailures(viaGo.report) };
    assert.deepEqual(failures, { edge: [], go: [] });
    for (const { report } of [viaEdge, viaGo])
      for (const transport of report.carriers)
        assert.ok(report.cases.some(({ verdicts }) => verdicts[transport]?.is === 'passed'));
    await waitFor(async () => (await readMetric(node.url, 'parley_gateway_edge_sessions')) === 0);
    assert.doesNotMatch(edge.log, /"level":"(warn|error)"/);
  });

  it('the Go gateway has fewer than 500 lines', () => {
    assert.ok(readFileSync(join(example.folder, 'main.go'), 'utf8').split('\n').length < 500);
  });

  it('the Go gateway relays more than its initial credit, and closes with a retryable code when the node dies', async () => {
    const ana = await new RestUser(node.url, 'ana').signUp();
    const bob = await new RestUser(node.url, 'bob').signUp();
    const sender = await connect(`http://${host}`, ana.token);
    const reader = await connect(`http://${host}`, bob.token);
    for (let i = 0; i < 80; i++) {
      const { commit } = await sender.sendText(`direct:${bob.userId}`, 'x'.repeat(8000));
      assert.ok(commit);
      await reader.waitForRow(commit.conversationId, commit.sequence);
    }
    await node.kill();
    assert.equal((await reader.ended).code, 1013);
  });
});
