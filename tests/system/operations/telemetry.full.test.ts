// @covers server/monitoring admin/trace
/**
 * Tests that spans are exported over OTLP when the operator configures a receiver through the standard OpenTelemetry
 * variables.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { FakeOtlpReceiver } from '../../harness/peers/fake-otlp-receiver.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const TRACE_ID = '0af7651916cd43dd8448eb211c80319c';
const PARENT = 'b7ad6b7169203331';

describe('OpenTelemetry', () => {
  const receiver = new FakeOtlpReceiver();
  let server: ServerUnderTest;

  before(async () => {
    const endpoint = process.env['OTLP_ENDPOINT'] ?? (await receiver.start());
    const sampler = { OTEL_TRACES_SAMPLER: 'parentbased_always_off' };
    server = new ServerUnderTest({ env: { OTEL_EXPORTER_OTLP_ENDPOINT: endpoint, ...sampler } });
    await server.start();
  });
  after(async () => {
    await server.remove();
    receiver.stop();
  });

  it('joins a request to its caller’s trace, and uses the sampler for other requests', async () => {
    const sendRequest = (traceparent: string): Promise<Response> =>
      fetch(`${server.url}/v1/users/usr_01magy437fek3a196rbdm3e3ga`, { headers: { traceparent } });
    assert.equal((await sendRequest(`00-${TRACE_ID}-${PARENT}-01`)).status, 401);
    await sendRequest('');
    assert.equal(await server.stop(), 0, 'what waits goes at the stop');
    assert.deepEqual(receiver.refused, []);
    const [span, ...more] = receiver.spans;
    assert.deepEqual(more, []);
    assert.equal(span?.service, 'parley');
    assert.equal(span?.name, 'GET /v1/users/{id}');
    assert.deepEqual([span?.traceId, span?.parentId], [TRACE_ID, PARENT]);
    assert.equal(span?.attributes['parley.reason'], 'TOKEN_INVALID');
    assert.match(server.log, /exporting spans over OTLP/);
  });
});
