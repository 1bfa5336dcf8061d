// @requires k6
// @covers bench/k6
/** Runs the ramp over online users against a real server, with short minutes, and merges its result files. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { getBucket } from '../../bench/load/histogram.ts';
import { listenForPushes } from '../harness/peers/push-service.ts';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { createServiceToken } from '../system/server-api/backend.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { withFaultyProxy, type Fault } from './faulty-proxy.ts';
import { startK6, type K6Process, type K6Result, type Settings } from './k6-process.ts';

interface Step {
  readonly outcome: string;
  readonly minuteP99Ms: readonly number[];
  readonly counts: Readonly<Record<string, number>>;
}

interface PartFile {
  settings: Record<string, unknown>;
  periods: {
    counts: Record<string, number>;
    latency: Record<number, number>;
    lag: Record<number, number>;
  }[];
}

/** The limit is generous, so that the tests do not depend on the machine's speed. Six seconds include a group message. */
const SMALL = {
  USERS: 100,
  MINUTES: 1,
  MINUTE_SECONDS: 6,
  WARM_SECONDS: 20,
  DELIVERY_P99_MS: 3000,
};
const SLOW_MS = 4000;
const LONG_WAIT = { timeoutMs: 120_000 };

describe('k6 capacity test', () => {
  const server = new ServerUnderTest({
    env: {
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_PUSH_PRIVATE: 'on',
      PARLEY_ACCESS_TOKEN_TTL_MS: '30000',
    },
  });
  const processes: K6Process[] = [];
  let token = '';

  before(async () => {
    await server.start();
    token = await createServiceToken(server, 'server,broker,act_as');
  });
  after(async () => {
    for (const k6 of processes) k6.signal('SIGKILL');
    await server.remove();
  });

  function start(settings: Settings, options: { openFilesMax?: number } = {}): K6Process {
    const all = { ...SMALL, URL: server.url, TOKEN: token, ...settings };
    const k6 = startK6('capacity', all, server.root, options);
    processes.push(k6);
    return k6;
  }

  function runWithFault(fault: Fault, settings: Settings = {}): Promise<K6Result> {
    return withFaultyProxy(server.url, fault, (URL) => start({ URL, ...settings }).result);
  }

  function merge(
    contents: readonly (object | string)[],
    settings: Settings = {},
  ): Promise<K6Result> {
    const files = Object.fromEntries(
      contents.map((content, i) => [
        `${i + 1}.json`,
        typeof content === 'string' ? content : JSON.stringify(content),
      ]),
    );
    const FILES = Object.keys(files).join('\n');
    return startK6('merge', { FILES, ...settings }, server.root, { files }).result;
  }

  async function hasUser({ log }: K6Result, index: number): Promise<boolean> {
    const url = `${server.url}/v1/server/users/${readRunId(log)}-${index}`;
    const { status } = await fetch(url, { headers: { authorization: `Bearer ${token}` } });
    return status !== 404;
  }

  it('reports the largest step within the limit, with push and token refreshes', async () => {
    let users = 0;
    const delayAbove100: Fault = ({ frame, delivery, forward }) => {
      if (frame.ready !== undefined && frame.ready.resumed !== true) users++;
      if (delivery > 0 && users > 150) setTimeout(forward, SLOW_MS, frame);
      else forward(frame);
    };
    let notifications = 0;
    const push = await listenForPushes(() => notifications++);
    const settings = { USERS: '100,200', PUSH_URL: push.url };
    const result = await runWithFault(delayAbove100, settings).finally(push.stop);
    const [first, second] = assertVerdict(result, 100, 'server');
    assert.equal(result.code, 0, result.log);
    assert.match(result.log, /Capacity: 100 online users.*server was the limit at 200 users/s);
    assert.ok((second?.minuteP99Ms[0] ?? 0) >= SLOW_MS);
    assert.ok((first?.counts['refreshes'] ?? 0) > 0 && notifications > 0, result.log);
    assert.match(result.files['k6-capacity.html'] ?? '', /latency by online users.*<circle/s);
    assert.equal(await hasUser(result, 249), false);
    assert.ok(!JSON.stringify(result).includes(token));
    assert.doesNotMatch(JSON.stringify(result), /eyJ|prt_/);

    const file = readPartFile(result, 1);
    const [met, missed] = await Promise.all([merge([file]), merge([file], { MIN_USERS: 200 })]);
    assert.deepEqual([met.code, met.json], [0, result.json]);
    assert.notEqual(missed.code, 0);
    assert.match(missed.log, /FAILED: no step with at least 200 users/);

    const [warm, minute] = file.periods;
    const lossy = { ...minute, counts: { ...minute?.counts, lost: 1 } };
    const periods = [warm, lossy, warm, minute];
    const recovered = await merge([{ ...file, periods }], { MIN_USERS: 200 });
    assertVerdict(recovered, 200, 'steps');
    assert.notEqual(recovered.code, 0);
    assert.match(recovered.log, /FAILED: the step with 100 users did not pass/);
  });

  it('fails a step for a lost message, a closed connection or a stalled token refresh', async () => {
    const [lost, closed, stalled] = await Promise.all([
      // Some rows are the sender's own copies, which the test does not expect.
      runWithFault(({ frame, delivery, forward }) => {
        if (delivery === 0 || delivery > 12) forward(frame);
      }),
      runWithFault(({ frame, delivery, forward, disconnect }) =>
        delivery === 3 ? disconnect() : forward(frame),
      ),
      runWithFault(({ frame, forward }) => {
        if (frame.result?.tokens === undefined) forward(frame);
      }),
    ]);
    assertVerdict(stalled, 0, 'server');
    assert.match(stalled.log, /Failed requests: \d+.*token refresh did not succeed within 10 s/);
    assertVerdict(lost, 0, 'server');
    assert.match(lost.log, /No step passed.*Deliveries missing after 10 s: \d+/s);
    assert.equal(assertVerdict(closed, 0, 'server')[0]?.counts['closed'], 1);
    assert.notEqual((await merge([readPartFile(closed, 1)])).code, 0);
  });

  it('blames the generator if k6 runs out of files', async () => {
    const result = await start({}, { openFilesMax: 64 }).result;
    assertVerdict(result, 0, 'generator');
    assert.match(result.log, /not the server, was the limit.*ulimit -n/);
  });

  it('blames the generator if k6 is late', async () => {
    const k6 = start({ WARM_SECONDS: 10, MINUTE_SECONDS: 20, TIMEOUT_SECONDS: 20 });
    // The measured minute lasts from 11 to 31 s after the first connection.
    await k6.waitForSample('"ws_sessions"', LONG_WAIT);
    await deliberatePause(14_000, 'k6 must stop during its measured minute');
    k6.signal('SIGSTOP');
    await deliberatePause(10_000, 'the time for which k6 is stopped');
    k6.signal('SIGCONT');
    const result = await k6.result;
    assertVerdict(result, 0, 'generator');
    assert.match(result.log, /not the server, was the limit.*k6 itself ran [\d,]+ ms late/);
  });

  it('names an invalid setting, a missed start and a wrong clock', async () => {
    const future = '2100-01-01T00:00:00Z';
    for (const [settings, message] of [
      [{ USERS: '200,100' }, /increasing multiples of 100/],
      [{ USERS: 200, PARTS: 2, PART: 1 }, /give every part the same future time/],
      [{ USERS: 200, PARTS: 2, PART: 1, START: '2100-01-01T00:00' }, /same future time/],
      [{ USERS: 200, PARTS: 2, START: future }, /give each run a different PART/],
      [{ PARTS: 2, PART: 1, START: future }, /2 parts need at least 200 users/],
      [{ START: '2020-01-01T00:00:00Z' }, /START .* has passed/],
      [{ TOKEN: '' }, /TOKEN is not set/],
    ] as const) {
      const { code, log } = await start(settings).result;
      assert.notEqual(code, 0);
      assert.match(log, message);
    }
    const skewed = await runWithFault(
      ({ frame, forward }) =>
        forward(frame.ready ? { ...frame, ready: { serverTimeMs: Date.now() + 60_000 } } : frame),
      { USERS: 200, PARTS: 2, PART: 1, START: getStart() },
    );
    assert.notEqual(skewed.code, 0);
    assert.match(skewed.log, /Part 1 of 2 FAILED.*clock differs/s);
  });

  describe('in two parts', () => {
    let results: K6Result[] = [];
    const readFiles = (): [PartFile, PartFile] =>
      results.map((result, i) => readPartFile(result, i + 1)) as [PartFile, PartFile];

    /** Replaces the latencies of one minute with counts by milliseconds. */
    function setLatency(file: PartFile, minute: number, counts: Record<number, number>): void {
      const buckets = Object.entries(counts).map(([ms, n]) => [getBucket(Number(ms) * 1000), n]);
      Object.assign(file.periods[minute] ?? {}, {
        latency: Object.fromEntries(buckets) as object,
        lag: { 0: 1 },
      });
    }

    before(async () => {
      const settings = { USERS: 300, MINUTES: 2, PARTS: 2, START: getStart() };
      results = await Promise.all([1, 2].map((PART) => start({ ...settings, PART }).result));
      for (const { code, log } of results) assert.equal(code, 0, log);
    });

    it('divides the workload among distinct users, and merges into one verdict', async () => {
      assert.equal(new Set(results.map(({ log }) => readRunId(log).split('-')[1])).size, 2);
      const merged = await merge(readFiles().reverse());
      const [step] = assertVerdict(merged, 300, 'steps');
      assert.equal(merged.code, 0);
      assert.match(merged.log, /at least 300 online users/);
      assert.match(merged.files['k6-capacity.html'] ?? '', /2 parts.*<circle/s);
      // In 12 s, each 100 users send 8⅓ messages.
      const [two, one] = readFiles().map(({ periods }) =>
        periods.slice(1).reduce((sum, { counts }) => sum + (counts['messages'] ?? 0), 0),
      );
      assert.ok([16, 17, 18].includes(two ?? 0) && [8, 9].includes(one ?? 0), `${two}, ${one}`);
      assert.ok((step?.counts['reconnects'] ?? 0) > 0);
    });

    it('merges histograms, and checks each minute', async () => {
      const [first, second] = readFiles();
      setLatency(first, 1, { 10: 100_000 });
      setLatency(first, 2, { 10: 990 });
      setLatency(second, 2, { [SLOW_MS]: 10 });
      // The second part's own P99 is too high, but its deliveries are only 1% of all.
      assertVerdict(await merge([first, second]), 300, 'steps');
      setLatency(second, 2, { [SLOW_MS]: 11 });
      const slow = await merge([first, second]);
      assertVerdict(slow, 0, 'server');
      assert.match(slow.log, /exceeded 3,000 ms in 1 of 2 minutes/);
    });

    it('does not pass a step that a part did not finish', async () => {
      const [first, second] = readFiles();
      delete second.periods[2]?.counts['finished'];
      const result = await merge([first, second]);
      assertVerdict(result, 0, 'unknown');
      assert.match(result.log, /Part 2 did not finish this step/);
    });

    it('names a missing, duplicated, mismatched or damaged part', async () => {
      const [first, second] = readFiles();
      const change = (settings: object): object => ({
        ...second,
        settings: { ...second.settings, ...settings },
      });
      for (const [files, message] of [
        [[first], /FILES lacks part 2 of 2/],
        [[first, second, first], /1\.json and 3\.json both contain part 1/],
        [[first, change({ START: 'later' })], /START is "20.*" in 1\.json, but "later" in 2\.json/],
        [[first, change({ USERS: [300, 400] })], /USERS is "300" in 1\.json, but "300,400"/],
        [[first, JSON.stringify(second).slice(0, 100)], /2\.json is not valid JSON/],
        [[first, { passed: true }], /2\.json is not a result file/],
        [[], /FILES is not set/],
      ] as const) {
        const result = await merge(files);
        assert.notEqual(result.code, 0);
        assert.match(result.log, message);
        assert.equal(result.files['k6-capacity.html'], undefined);
      }
      assert.match((await merge([], { FILES: 'absent.json' })).log, /absent\.json cannot be read/);
    });
  });

  // Mocha runs nested suites after the tests above, and this one must come last, because it kills the server.
  describe('when interrupted', () => {
    it('keeps the finished steps after Ctrl-C or the death of the server', async () => {
      const settings = { USERS: '100,200', TIMEOUT_SECONDS: 6, MINUTES: 3, HOLDERS: 1 };
      const [interrupted, orphaned] = [start(settings), start(settings)];
      const lastMinuteOfFirstStep = '{\\"period\\":3,';
      await interrupted.waitForSample(lastMinuteOfFirstStep, LONG_WAIT);
      interrupted.signal('SIGINT');
      assertVerdict(await interrupted.result, 100, 'unknown');
      assert.equal(await hasUser(await interrupted.result, 0), false);
      await orphaned.waitForSample(lastMinuteOfFirstStep, LONG_WAIT);
      await server.kill();
      const result = await orphaned.result;
      assertVerdict(result, 100, 'server');
      assert.notEqual(result.code, 0);
      assert.match(result.log, /down, frozen or overloaded.*cleanup\.ts.*Closed connections/s);
    });
  });
});

/** Leaves time for the setup. */
function getStart(): string {
  return new Date(Date.now() + 30_000).toISOString();
}

function readRunId(log: string): string {
  return /k6-[\da-f]{12}-\d+/.exec(log)?.[0] ?? assert.fail(log);
}

function readPartFile({ files, log }: K6Result, part: number): PartFile {
  return JSON.parse(files[`k6-capacity-${part}.json`] ?? assert.fail(log)) as PartFile;
}

function assertVerdict({ json, log }: K6Result, users: number, limitedBy: string): Step[] {
  assert.deepEqual([json['users'], json['limitedBy']], [users, limitedBy], log);
  return json['steps'] as Step[];
}
