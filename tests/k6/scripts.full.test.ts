// @requires k6
// @covers bench/k6
/** Runs the bench/k6 scripts against a real server that has the default rate limits and closed sign-up. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { K6_SCRIPTS } from '../../bench/scenarios/k6-scripts.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { createServiceToken } from '../system/server-api/backend.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { withFaultyProxy, type Fault } from './faulty-proxy.ts';
import { startK6, type K6Process, type K6Result, type Settings } from './k6-process.ts';

/** The ramp over users has its own settings and report, which capacity.full.test.ts checks. */
const SCRIPTS = K6_SCRIPTS.filter((script) => script !== 'capacity');
const THRESHOLD_EXIT_CODE = 99;
/** The latency thresholds are generous, so that the tests do not depend on the machine's speed. */
const SMALL = {
  SECONDS: 2,
  RATE: 10,
  PAIRS: 1,
  STREAMS: 1,
  MEMBERS: 3,
  USERS: 2,
  ACK_P99_MS: 30_000,
  DELIVERY_P99_MS: 30_000,
  RESUME_P99_MS: 30_000,
};

describe('k6 scripts', () => {
  const server = new ServerUnderTest({ env: { PARLEY_SIGNUP: 'closed' } });
  const processes: K6Process[] = [];
  let grpcPort = '';
  let token = '';
  /** Also has the scopes that publish.ts required before the server-side API existed. */
  let adminToken = '';

  before(async () => {
    grpcPort = String(await findFreePort());
    await server.start({ PARLEY_GRPC_PORT: grpcPort });
    [token, adminToken] = await Promise.all([
      createServiceToken(server, 'server,broker,act_as'),
      createServiceToken(server, 'admin,broker,act_as'),
    ]);
  });
  after(async () => {
    for (const k6 of processes) k6.signal('SIGKILL');
    await server.remove();
  });

  function start(script: string, settings: Settings = {}): K6Process {
    const target = { URL: server.url, GRPC: `127.0.0.1:${grpcPort}`, TOKEN: token };
    const k6 = startK6(script, { ...SMALL, ...target, ...settings }, server.root);
    processes.push(k6);
    return k6;
  }

  function run(script: string, settings: Settings = {}): Promise<K6Result> {
    return start(script, settings).result;
  }

  function runWithFault(
    fault: Fault,
    settings: Settings = {},
    script = 'smoke',
  ): Promise<K6Result> {
    return withFaultyProxy(server.url, fault, (URL) => run(script, { URL, ...settings }));
  }

  async function startEveryScript(): Promise<K6Process[]> {
    const settings = { SECONDS: 3600, RATE: 2, TIMEOUT_SECONDS: 4 };
    const all: K6Process[] = [];
    // Start a few at a time, because the short timeout also applies to their setup.
    while (all.length < SCRIPTS.length) {
      all.push(
        ...SCRIPTS.slice(all.length, all.length + 3).map((script) => start(script, settings)),
      );
      await Promise.all(all.map((k6) => k6.waitForSends()));
    }
    return all;
  }

  async function countUsers({ log }: K6Result): Promise<number> {
    const response = await fetch(`${server.url}/parley.admin.v1.AdminService/ListUsers`, {
      method: 'POST',
      headers: { authorization: `Bearer ${adminToken}`, 'content-type': 'application/json' },
      body: JSON.stringify({ search: readRunId(log) }),
    });
    assert.equal(response.status, 200);
    return ((await response.json()) as { users?: unknown[] }).users?.length ?? 0;
  }

  /** Also checks that the run left no users behind and wrote no tokens. */
  async function assertResult(result: K6Result, code: number, fields: object = {}): Promise<void> {
    const { json, log } = result;
    assert.equal(result.code, code, log);
    assert.deepEqual(json, { ...json, ...fields, passed: code === 0 }, log);
    assert.equal(await countUsers(result), 0);
    assert.ok(!JSON.stringify(result).includes(token));
    assert.doesNotMatch(JSON.stringify(result), /eyJ|prt_|password/);
  }

  it('delivers every message over every transport, and omits what it does not measure', async () => {
    const scripts = ['smoke', 'pairs', 'poll', 'grpc', 'publish', 'rest', 'connect', 'group'];
    await Promise.all(
      scripts.map(async (script) => {
        const result = await run(script);
        const deliveries = script === 'group' ? 40 : 20;
        await assertResult(result, 0, { sends: 20, deliveries, lost: 0, closed: 0 });
        const html = result.files[`k6-${script}.html`] ?? '';
        assert.match(html, /Latency by throughput.*<circle/s);
        const isLive = script !== 'rest' && script !== 'connect';
        assert.equal('endToEndMs' in result.json, isLive);
        assert.equal(/Delivery/.test(result.log + html), isLive);
      }),
    );
  });

  it('runs the workloads of the sizing guide', async () => {
    // Seven DMs and three groups of ten get two messages each.
    const chat = await run('sizing', { USERS: 44, HOLDERS: 3, RECONNECTS: 3600 });
    await assertResult(chat, 0, { sends: 20, deliveries: 2 * (7 + 3 * 9), lost: 0, closed: 0 });
    assert.ok(Number(chat.json['resumes']) > 0, chat.log);
    const backend = await run('sizing', { WORKLOAD: 'backend', USERS: 8 });
    await assertResult(backend, 0, { sends: 20, deliveries: 20, lost: 0 });
  });

  it('fails the sizing check above 100 ms, and for a single slow minute', async () => {
    const delayAll: Fault = ({ frame, delivery, forward }) =>
      delivery > 0 ? void setTimeout(forward, 150, frame) : forward(frame);
    const slow = await runWithFault(delayAll, { DELIVERY_P99_MS: '' }, 'sizing');
    await assertResult(slow, THRESHOLD_EXIT_CODE, { lost: 0 });
    assert.match(slow.log, /Delivery P99 .* ≤ 100 ms +FAIL/);

    // The last two of 400 deliveries are within the slowest 1% of the run, but not of their minute.
    const delayLast: Fault = ({ frame, delivery, forward }) =>
      delivery > 398 ? void setTimeout(forward, 6000, frame) : forward(frame);
    const settings = { RATE: 50, SECONDS: 8, MINUTE_SECONDS: 1, DELIVERY_P99_MS: 5000 };
    const spike = await runWithFault(delayLast, { ...settings, RECONNECTS: 0 }, 'sizing');
    await assertResult(spike, THRESHOLD_EXIT_CODE, { deliveries: 400, lost: 0 });
    assert.match(
      spike.log,
      /Delivery P99 .* pass\n +Delivery P99 in the worst minute \(8\) .* FAIL/,
    );
    assert.ok(Number(spike.json['worstP99Ms']) > 5000, spike.log);
  });

  it('connects to WS_URL or the host of URL, and not to another advertised host', async () => {
    for (const toSettings of [
      (URL: string): Settings => ({ URL }),
      (url: string): Settings => ({ WS_URL: `${url.replace('http', 'ws')}/v1/ws` }),
    ]) {
      let frames = 0;
      const count: Fault = ({ frame, forward }) => {
        frames++;
        forward(frame);
      };
      await assertResult(
        await withFaultyProxy(server.url, count, (url) => run('smoke', toSettings(url))),
        0,
      );
      assert.ok(frames > 0);
    }
  });

  it('resumes after a reconnect storm, from pushed rows or from history', async () => {
    const [short, long] = await Promise.all([
      run('reconnect', {
        PAIRS: 3,
        HOLDERS: 2,
        RATE: 60,
        STORMS: 1,
        OFFLINE_SECONDS: 1,
        SECONDS: 3,
      }),
      // The server announces a gap if more than 256 rows are missing.
      run('reconnect', { RATE: 150, STORMS: 1, OFFLINE_SECONDS: 2, SECONDS: 4 }),
    ]);
    await assertResult(short, 0, { resumes: 6, deliveries: 180 });
    await assertResult(long, 0, { resumes: 2, deliveries: 600 });
  });

  it('fails for one lost, duplicated or reordered message or closed connection, unless allowed', async () => {
    let held = {};
    const faults = {
      lost: ({ frame, delivery, forward }) => {
        if (delivery !== 10) forward(frame);
      },
      duplicates: ({ frame, delivery, forward }) => {
        forward(frame);
        if (delivery === 10) forward(frame);
      },
      disorder: ({ frame, delivery, forward }) => {
        if (delivery === 10) held = frame;
        else forward(frame);
        if (delivery === 11) forward(held);
      },
      closed: ({ frame, delivery, forward, disconnect }) =>
        delivery === 10 ? disconnect() : forward(frame),
    } satisfies Record<string, Fault>;
    const settings = { RATE: 5, SECONDS: 3, TIMEOUT_SECONDS: 4 };
    const allowed = runWithFault(faults.closed, { ...settings, MAX_CLOSED: 1 });
    await Promise.all(
      Object.entries(faults).map(async ([name, fault]) => {
        const counts = { lost: 0, duplicates: 0, disorder: 0, closed: 0, [name]: 1 };
        await assertResult(await runWithFault(fault, settings), THRESHOLD_EXIT_CODE, counts);
      }),
    );
    await assertResult(await allowed, 0, { closed: 1, deliveries: 15 });
  });

  it('names the saturation point, and counts queueing as latency', async () => {
    // With one send in flight, this delay limits the throughput to 10 messages per second.
    const delay: Fault = ({ frame, forward }) =>
      frame.commit ? void setTimeout(forward, 100, frame) : forward(frame);
    const settings = { WINDOW: 1, RATE: 1, MAX_RATE: 16, STEPS: 2, SECONDS: 20 };
    const [ramp, gated, queued] = await Promise.all([
      runWithFault(delay, settings, 'ramp'),
      runWithFault(delay, { ...settings, MIN_RATE: 16 }, 'ramp'),
      runWithFault(delay, { WINDOW: 1, RATE: 20, ACK_P99_MS: 1500 }),
    ]);
    await assertResult(ramp, 0, { sustainedPerSecond: 1, saturatedPerSecond: 16 });
    assert.match(ramp.log, /saturated at 16 messages\/s/);
    await assertResult(gated, THRESHOLD_EXIT_CODE);
    await assertResult(queued, THRESHOLD_EXIT_CODE, { sends: 40 });
    assert.match(queued.log, /Acknowledgement P99 .* FAIL/);
  });

  it('fails and removes its users after an exception or Ctrl-C', async () => {
    const thrown = runWithFault(({ frame, delivery, forward }) =>
      forward(delivery === 3 ? null : frame),
    );
    const interrupted = start('soak', { SECONDS: 3600 });
    await interrupted.waitForSends();
    interrupted.signal('SIGINT');
    await assertResult(await interrupted.result, 105);
    await assertResult(await thrown, THRESHOLD_EXIT_CODE);
    assert.match((await thrown).log, /TypeError/);
  });

  it('fails with advice if it cannot send anything', async () => {
    const [closed, invalid, rejected] = await Promise.all([
      run('smoke', { TOKEN: '' }),
      run('smoke', { TOKEN: 'wrong' }),
      run('smoke', { BYTES: 9000 }),
    ]);
    assertFailed(closed, /FAILED.*PARLEY_SIGNUP.*parley token create/s);
    assertFailed(invalid, /FAILED.*Check that TOKEN/s);
    assertFailed(rejected, /rejected a send.*Messages sent +0 +≥ 1 +FAIL/s);
    assert.equal(await countUsers(rejected), 0);
  });

  it('fails in every script when the server freezes', async () => {
    const all = await startEveryScript();
    process.kill(server.pid, 'SIGSTOP');
    try {
      for (const k6 of all) assertFailed(await k6.result, /FAILED.*down, frozen or overloaded/s);
    } finally {
      process.kill(server.pid, 'SIGCONT');
    }
  });

  describe('after kill -9 and a restart with open sign-up, low limits and short-lived tokens', () => {
    let killed: K6Result[] = [];

    before(async () => {
      const all = await startEveryScript();
      await server.kill();
      killed = await Promise.all(all.map((k6) => k6.result));
      await server.start({
        PARLEY_GRPC_PORT: grpcPort,
        PARLEY_SIGNUP: 'open',
        PARLEY_ACCESS_TOKEN_TTL_MS: '6000',
        PARLEY_FRAME_RATE: '20',
        PARLEY_FRAME_BURST: '50',
        PARLEY_REQUEST_RATE: '100',
      });
    });

    it('has failed in every script and reported the closed connections', () => {
      for (const result of killed) {
        assertFailed(result, /Closed connections .* FAIL/);
        assert.match(result.log, /FAILED.*RUN=k6-\S+ bench\/k6\/cleanup\.ts/s);
      }
    });

    it('removes the users of one failed run with the cleanup script', async () => {
      const [first, second] = killed as [K6Result, K6Result];
      const { code, log } = await run('cleanup', { RUN: readRunId(first.log) });
      assert.equal(code, 0, log);
      assert.deepEqual([await countUsers(first), await countUsers(second)], [0, 2]);
    });

    it('outlives its access tokens, and signs up if TOKEN cannot create users', async () => {
      const results = await Promise.all([
        run('soak', { SECONDS: 7, RATE: 5 }),
        run('poll', { SECONDS: 7, RATE: 5, TOKEN: '' }),
        run('publish', { SECONDS: 1, RATE: '', WINDOW: 2, TOKEN: adminToken }),
      ]);
      for (const result of results) await assertResult(result, 0);
    });

    it('names the rate limit that a closed loop hits', async () => {
      const settings = { RATE: '', SECONDS: 30 };
      await Promise.all(
        Object.entries({ pairs: 'FRAME', rest: 'REQUEST', connect: 'REQUEST' }).map(
          async ([script, limit]) => {
            const result = await run(script, settings);
            assertFailed(result, new RegExp(`FAILED.*raise PARLEY_${limit}_RATE`, 's'));
            assert.equal(await countUsers(result), 0, result.log);
          },
        ),
      );
    });
  });
});

function readRunId(log: string): string {
  return /k6-[\da-f]{12}-\d+/.exec(log)?.[0] ?? assert.fail(log);
}

function assertFailed({ code, log, json }: K6Result, message: RegExp): void {
  assert.ok(code !== null && code > 0, log);
  assert.equal(json['passed'], false, log);
  assert.match(log, message);
}
