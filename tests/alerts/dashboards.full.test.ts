// @requires prometheus
// @covers deploy/monitoring gateways/live/quality broker/runtime/store-metrics server/monitoring
/**
 * Checks the value of every dashboard panel against a known load and known faults on three real nodes and an edge.
 * The tests run in order, and each reports all of its mismatches. Every rate covers the whole run.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { ClusterNode } from '../harness/cluster-process.ts';
import { toErrorMessage } from '../../core/errors.ts';
import { DELAY_BOUNDS_S } from '../../core/monitoring/histogram.ts';
import { IDLE_PERIOD_MS } from '../../core/concurrency/idle-timer.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import {
  EXCESS_CONNECTIONS,
  INVALID_CALLS,
  KnownLoad,
  LONG_DELAY_MS,
  LOST,
  OUTAGE_S,
  ROUNDS,
  USUAL_DELAY_MS,
} from './known-load.ts';
import { CONNECTIONS_MAX, MonitoredCluster, SHARDS, type Usage } from './monitored-cluster.ts';
import { listPanelQueries } from './panel-queries.ts';

type Range = readonly [min: number, max: number];
/** The value of each series of a query, by its legend. A query with a fixed legend needs only the value. */
type Expected = number | Range | ReadonlyMap<string, number | Range>;
type Series = ReadonlyMap<string, number>;
type Expectations = Readonly<Record<string, (shown: Series) => Expected | Promise<Expected>>>;

/** The rate interval, which is longer than the test. */
const WINDOW_S = 600;
const WINDOW = `${WINDOW_S}s`;
const QUERIES = listPanelQueries(WINDOW);
/** The number of sends that each fault interrupts. */
const BURST = 20;
/** The longest time from a background job's measurement to the scrape that reports it. */
const REPORT_S = 5;
/** Linux rounds user and system time down to 10 ms each. */
const CPU_ROUNDING_S = 0.02;

describe('the dashboards', () => {
  const cluster = new MonitoredCluster();
  const { prometheus, edge } = cluster;
  const load = new KnownLoad(cluster);
  /** Observations before and after the first scrapes, and before and after the scrapes that are being checked. */
  let first: readonly [Observation, Observation];
  let last: readonly [Observation, Observation];
  /** The most by which Prometheus can overstate an increase, because it extrapolates beyond the outer samples. */
  let extrapolation = 1;
  let [firstScrapeMs, searchBrokenMs, messagesBefore] = [0, 0, 0];
  /** When each frozen node was frozen. */
  const frozenMs = new Map<number, number>();
  let [thawedMs, lagBefore] = [0, 0];

  interface Observation {
    readonly timeMs: number;
    readonly usage: readonly Usage[];
  }

  const observe = (): Observation => ({ timeMs: Date.now(), usage: cluster.readUsage() });
  const getHost = ({ url }: { url: string }): string => new URL(url).host;
  const listRunning = (): ClusterNode[] => cluster.nodes.filter(({ id }) => !frozenMs.has(id));
  const byNode = (get: (node: ClusterNode) => Range, prefix = ''): Expected =>
    new Map(cluster.nodes.map((node) => [prefix + getHost(node), get(node)]));
  const byProcess = (get: (i: number) => number | Range): Expected =>
    new Map([...cluster.nodes, edge].map((one, i) => [getHost(one), get(i)]));
  const perSecond = (min: number, max = min): Range => [
    min / WINDOW_S,
    (max * extrapolation) / WINDOW_S,
  ];
  /** The share of a counter in its sum with another, both of which are extrapolated. */
  const share = ([min, max]: Range, other: number): Range => [
    min / (min + other * extrapolation),
    max / (max + other / extrapolation),
  ];
  /** A quantile is interpolated within its bucket. */
  const latency = (injectedMs: number, ...measuredMs: number[]): Range => [
    DELAY_BOUNDS_S.findLast((bound) => bound < injectedMs / 1000) ?? NaN,
    DELAY_BOUNDS_S.find((bound) => bound > Math.max(...measuredMs) / 1000) ?? NaN,
  ];
  const getLoadMs = (): number => last[1].timeMs - searchBrokenMs;

  function getCpuRate(i: number, part: keyof Usage): Range {
    const subtract = (to: Observation, from: Observation): number =>
      (to.usage[i]?.[part] ?? NaN) - (from.usage[i]?.[part] ?? NaN);
    return perSecond(
      subtract(last[0], first[1]) - CPU_ROUNDING_S,
      subtract(last[1], first[0]) + CPU_ROUNDING_S,
    );
  }

  function getBusiestRate(thread: keyof Usage): Range {
    const rates = first[0].usage.map((_, i) => getCpuRate(i, thread));
    return [Math.max(...rates.map(([min]) => min)), Math.max(...rates.map(([, max]) => max))];
  }

  /** A stall is measured by a timer, which may not have been due for a while. */
  function getStall({ id }: ClusterNode): Range {
    const sinceMs = frozenMs.get(id);
    if (sinceMs === undefined) return [0, thawedMs - Math.max(...frozenMs.values())];
    return [thawedMs - sinceMs - IDLE_PERIOD_MS, last[1].timeMs - sinceMs];
  }

  const afterLoad: Expectations = {
    'Nodes up': () => 4,
    // Four of the seven users have more than one session.
    'Daily active users': () => 7,
    // Ana counts on two nodes.
    'Connected users and devices: users': () => 5,
    'Connected users and devices: devices': () => 6,
    'Connections by node': () => byProcess((i) => [2, 3, 1, 1][i] ?? NaN),
    'Connection limit used': () =>
      byProcess((i) => [...[2, 3, 1].map((count) => count / CONNECTIONS_MAX), 1][i] ?? NaN),
    'Rejected connections': () => new Map([['setting', perSecond(EXCESS_CONNECTIONS)]]),
    // Eve sends one message.
    'Messages: sent': () => perSecond(2 * ROUNDS + 1),
    // Ana's two devices receive both messages of a round, and Ben's two devices receive one.
    'Messages: delivered': () => perSecond(6 * ROUNDS),
    'Messages delivered': () => share([2 * ROUNDS, 2 * ROUNDS], 1),
    'Messages lost': () => [2 * LOST, 2 * LOST * extrapolation],
    'Time connected': () => {
      const eveS = load.measuredMs.resync.reduce((sum, ms) => sum + ms) / 1000;
      const min = load.getConnectedSeconds(first[1].timeMs, last[0].timeMs);
      const max = load.getConnectedSeconds(firstScrapeMs, last[1].timeMs) + eveS;
      return share([min, max], 2 * OUTAGE_S);
    },
    'Errors by reason': () => new Map([['BAD_ID', perSecond(INVALID_CALLS)]]),
    'Disconnects by reason': () => new Map([['left', perSecond(2)]]),
    'Commit latency: P50': () => {
      const median = load.measuredMs.commit.toSorted((a, b) => a - b)[ROUNDS];
      return latency(USUAL_DELAY_MS.sync, median ?? NaN);
    },
    'Commit latency: P99': () => latency(LONG_DELAY_MS.sync, ...load.measuredMs.commit),
    'Message latency: commit': () => latency(LONG_DELAY_MS.sync, ...load.measuredMs.commit),
    'Message latency: fan-out': () => latency(LONG_DELAY_MS.sync, ...load.measuredMs.fanOut),
    'Delivery latency (P99)': () => latency(LONG_DELAY_MS.sync, ...load.measuredMs.fanOut),
    'Message latency: device acknowledgement': () =>
      latency(LONG_DELAY_MS.sync + LONG_DELAY_MS.ack, ...load.measuredMs.ack),
    'Resync time': () => latency(LONG_DELAY_MS.resync, ...load.measuredMs.resync),
    // No client waits for a follower's disk or a notification, so only the length of the load limits these two.
    'Disk sync latency': () => byNode(() => latency(LONG_DELAY_MS.sync, getLoadMs())),
    Notifications: () => latency(LONG_DELAY_MS.push, getLoadMs()),
    // The lag is the first message's age when the job measured it, which was just before the value first appeared.
    'Consumer lag': async (shown) => {
      const seenMs = await findFirstTime(
        `parley_consumer_lag_seconds == ${[...shown.values()][0]}`,
      );
      const [beforeMs, afterMs] = load.firstEventMs;
      const lag: Range = [(seenMs - afterMs) / 1000 - REPORT_S, (seenMs - beforeMs) / 1000 + 1];
      return new Map([['default/message-events/stuck', lag]]);
    },
    // Only nodes that index a shard report a lag. At least one has failed since the first message of the load.
    'Search index lag': (shown) => {
      const [worst = '', ...others] = [...shown]
        .toSorted((a, b) => b[1] - a[1])
        .map(([host]) => host);
      const min = (last[0].timeMs - searchBrokenMs) / 1000 - REPORT_S;
      const max = getLoadMs() / 1000 + REPORT_S;
      return new Map<string, Range>(others.map((host) => [host, [0, max]])).set(worst, [min, max]);
    },
    'Shards without a leader': () => 0,
    'Replication lag': () => new Map(cluster.nodes.map(({ id }) => [`node ${id}`, 0])),
    'Rejected by the broker: {{reason}}': () => new Map(),
    'Rejected by the broker: retried': () => 0,
    CPU: () => byProcess((i) => getCpuRate(i, 'process')),
    'Thread CPU': () =>
      new Map<string, number | Range>([
        ...(['main', 'gateway', 'store'] as const).map(
          (one) => [one, getBusiestRate(one)] as const,
        ),
        ['nodes', 0],
      ]),
    Memory: () =>
      byProcess((i) => {
        const bytes = last.map(({ usage }) => usage[i]?.residentBytes ?? NaN);
        return [0.95 * Math.min(...bytes), 1.05 * Math.max(...bytes)];
      }),
  };

  const withoutLeader: Expectations = {
    'Nodes up': () => 2,
    'Shards without a leader': () => 0,
    // The gateway sends each interrupted message again, to the new leader.
    'Rejected by the broker: retried': () => perSecond(BURST),
    'Rejected by the broker: {{reason}}': () => new Map(),
    'Replication lag': () =>
      new Map(
        cluster.nodes.map(({ id }) => [`node ${id}`, frozenMs.has(id) ? lagBefore + BURST : 0]),
      ),
  };

  const withoutMajority: Expectations = {
    'Nodes up': () => 1,
    'Shards without a leader': () => SHARDS,
    // The leader has proposed the messages when it steps down, so it cannot know whether they will commit.
    'Rejected by the broker: {{reason}}': () => new Map([['unknown', perSecond(BURST)]]),
  };

  const afterThaw: Expectations = {
    'Longest stalls: store {{instance}}': () => byNode(getStall, 'store '),
    'Longest stalls: gateway {{instance}}': () => byNode(getStall, 'gateway '),
  };

  before(async () => {
    await cluster.startNodes();
    // The first scrape caches the number of active users, so it must follow the sign-ups.
    await Promise.all([load.prepare(), cluster.startEdge()]);
    const beforeScrapes = observe();
    await cluster.startPrometheus();
    first = [beforeScrapes, observe()];
    firstScrapeMs = await findFirstTime('up');
    // A new cluster moves leaders to its third node, which would cause retries.
    await waitForSeries(
      'min(parley_store_shards_led) > 0 and sum(changes(parley_store_shards_led[3s])) == 0',
    );
    messagesBefore = await queryValue('sum(parley_store_messages_total)');
    await cluster.breakSearchIndex();
    searchBrokenMs = Date.now();
    await load.run();
  });
  after(async () => {
    await load.stop();
    await cluster.remove();
  });

  async function queryValue(expr: string): Promise<number> {
    return (await prometheus.query(expr))[0]?.value ?? NaN;
  }

  async function waitForSeries(expr: string): Promise<void> {
    const exists = async (): Promise<boolean> => (await prometheus.query(expr)).length > 0;
    await waitFor(exists, expr, { timeoutMs: 60_000 });
  }

  async function findFirstTime(expr: string): Promise<number> {
    return 1000 * (await queryValue(`min(min_over_time(timestamp(${expr})[${WINDOW}:250ms]))`));
  }

  async function queryPanel(name: string, timeMs?: number): Promise<Series> {
    const { expr, legend } = QUERIES.find((one) => one.name === name) ?? assert.fail(name);
    const samples = await prometheus.query(expr, timeMs);
    const toLegend = (labels: Readonly<Record<string, string>>): string =>
      legend.replaceAll(/\{\{(\w+)\}\}/g, (_, label: string) => labels[label] ?? '');
    const series = new Map(samples.map(({ labels, value }) => [toLegend(labels), value]));
    assert.equal(series.size, samples.length, `the series of ${name} share a legend`);
    return series;
  }

  async function waitForScrapes(): Promise<void> {
    const isThawed = thawedMs > 0;
    await prometheus.waitForScrapes(Date.now(), isThawed ? 0 : frozenMs.size);
  }

  /** Waits for the conditions and for new scrapes, and then compares all panels at one moment. */
  async function assertPanels(expectations: Expectations, ...conditions: string[]): Promise<void> {
    const mismatches: string[] = [];
    const report = (error: unknown): void => void mismatches.push(toErrorMessage(error));
    await Promise.all(conditions.map((expr) => waitForSeries(expr).catch(report)));
    const beforeScrapes = observe();
    await waitForScrapes();
    last = [beforeScrapes, observe()];
    // Prometheus adds at most 1.1 scrape intervals at each end.
    extrapolation = 1 + 2.2 / ((await queryValue(`min(sum_over_time(up[${WINDOW}]))`)) - 1);
    for (const [name, expect] of Object.entries(expectations))
      await queryPanel(name, last[1].timeMs)
        .then(async (shown) => assertSeries(name, shown, await expect(shown)))
        .catch(report);
    assert.ok(mismatches.length === 0, mismatches.join('\n'));
  }

  function freeze(node: ClusterNode): void {
    cluster.freeze([node]);
    frozenMs.set(node.id, Date.now());
  }

  it('have an expectation for every query of every panel', () => {
    const expected = Object.keys({ ...afterLoad, ...afterThaw });
    assert.deepEqual(QUERIES.map(({ name }) => name).toSorted(), expected.toSorted());
  });

  it('show the load', () =>
    assertPanels(
      afterLoad,
      'parley_consumer_lag_seconds > 0',
      'parley_gateway_checked_deliveries_total{outcome="overdue"} > 0',
    ));

  it('count each message exactly once, whether or not its recipient is online', async () => {
    const messages = (await queryValue('sum(parley_store_messages_total)')) - messagesBefore;
    assert.equal(messages, 2 * ROUNDS + 1);
  });

  it('do not count an edge whose token was revoked, and its alerts are pending', async () => {
    assert.ok((await prometheus.listAlerts('pending')).includes('ParleyConnectionsNearLimit'));
    await cluster.revokeEdgeToken();
    await assertPanels({ 'Nodes up': () => 3 }, 'ALERTS{alertname="ParleyEdgeDisconnected"}');
  });

  it('show the retries and the replication lag when a leader freezes', async () => {
    const leader = await load.findLeader(cluster.nodes);
    freeze(leader);
    const sender = listRunning()[0] ?? assert.fail();
    const sends = Array.from({ length: BURST }, () => load.sendThrough(sender));
    assert.ok((await Promise.all(sends)).every(Boolean));
    // A new leader does not know which entries the frozen node has, so only the increase is known.
    await waitForSeries(`count(up == 1) == 3 and sum(parley_store_shards_led) == ${SHARDS}`);
    await waitForScrapes();
    lagBefore = (await queryPanel('Replication lag')).get(`node ${leader.id}`) ?? NaN;
    assert.ok(lagBefore >= BURST, `the lag is ${lagBefore}`);
    for (let i = 0; i < BURST; i++) assert.ok(await load.sendThrough(sender));
    await assertPanels(withoutLeader);
  });

  it('show the rejections and the shards without a leader when a majority is lost', async () => {
    const leader = await load.findLeader(listRunning());
    freeze(listRunning().find(({ id }) => id !== leader.id) ?? assert.fail());
    for (let i = 0; i < BURST; i++) void load.sendThrough(leader);
    await assertPanels(withoutMajority, 'sum(parley_store_shards_led) == 0');
  });

  it('show a stall that outlasts a scrape', async () => {
    thawedMs = Date.now();
    cluster.thaw();
    await assertPanels(afterThaw);
  });
});

function assertSeries(name: string, shown: Series, expected: Expected): void {
  const isOneValue = typeof expected === 'number' || 'length' in expected;
  const ranges = isOneValue ? new Map([[[...shown.keys()][0] ?? '', expected]]) : expected;
  const isMatch = ([legend, range]: [string, number | Range]): boolean => {
    const [min, max] = typeof range === 'number' ? [range, range] : range;
    const value = shown.get(legend) ?? NaN;
    return value >= min && value <= max;
  };
  const text = `${name} shows ${JSON.stringify([...shown])}, not ${JSON.stringify([...ranges])}`;
  assert.ok(shown.size === ranges.size && [...ranges].every(isMatch), text);
}
