import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'mocha';
import { RECORD, SlabWriter } from '../../core/wire/record.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { SCALE_SETTINGS } from '../../platform/config/scale-settings.ts';
import { formatPlan } from '../capacity-report.ts';
import {
  computeCores,
  parseCosts,
  getBundledCostsPath,
  readBundledCosts,
  type Costs,
} from './costs.ts';
import { computeUtilization, fitCosts, type Run, type Runs } from './fit.ts';
import { countCalls, countControlFrames, countSlabs } from './link-work.ts';
import { DEFAULT_USAGE, type MessageMix } from './usage-profile.ts';
import { DEFAULT_CLUSTER, planCapacity, type Plan, type PlanRequest } from './plan.ts';
import {
  rampUp,
  computeCapacity,
  evaluateRun,
  type MachineInfo,
  type StepResult,
} from './measure-machine.ts';
import { CLIENT_RATIOS } from './session-work.ts';
import { readSimulatedCounts } from './simulated-counts.ts';
import { fitSustained, type SustainedRuns } from './sustained-fit.ts';
import { computeTraffic } from './traffic.ts';
import { mapParts, computeSearchWork, sumBy, computeWork } from './work.ts';

const DIRECTS: MessageMix = { groupShare: 0, groupMembers: 10, marks: 0 };
/** Synthetic costs, so that these tests do not depend on a measurement. */
const COSTS: Costs = {
  machine: 'made up',
  users: {
    machine: 'made up',
    us: mapParts(() => ({ connection: 0, message: 0, marker: 0 })),
    tlsUs: { handshake: 1000, frame: 10 },
    databaseUs: 0,
    pushRoundUs: { worker: 0, database: 0 },
    bytes: { node: 4e8, connection: 6000, tls: 7000 },
  },
  gatherMs: 2,
  fullGatherMs: 16,
  furtherNodeMs: 2,
  unitUs: {
    gateway: { seconds: 2000, turns: 100, slabs: 20, messages: 15, deliveries: 8, marks: 10 },
    store: { seconds: 9000, turns: 150, slabs: 10, messages: 30, copies: 20, marks: 8, calls: 400 },
    nodes: { seconds: 3000, turns: 50, slabs: 30, messages: 5, marks: 1 },
    main: { seconds: 9000 },
    rest: { seconds: 5000, turns: 100, messages: 20 },
    database: { seconds: 1000 },
  },
  searchUs: mapParts((part) => ({ seconds: 0, messages: part === 'main' ? 200 : 0 })),
  linkUs: { storeSlab: 10, gatewaySlab: 20, call: 400 },
  push: { skipped: { us: mapParts(() => 10), rows: 1 }, sent: { us: mapParts(() => 50), rows: 3 } },
  sessionUs: { reconnect: mapParts(() => 100), refresh: mapParts(() => 30) },
  p99Ms: { calm: 5, busy: 50, full: 120 },
};
const QUESTION: PlanRequest = {
  users: 1000,
  habits: { ...DEFAULT_USAGE, ...DIRECTS, onlineShare: 0.01, hasSearch: false },
  machine: {
    cores: 8,
    memoryBytes: 64e9,
    diskBytes: undefined,
    connectionsMax: 100_000,
    roundTripMs: 0,
  },
  nodesPerMachine: 1,
  gatewayThreads: 0,
  replicas: 3,
  reconnectsPerHour: 0,
  conversations: 20,
  databaseCoresMax: 32,
  databaseRowsMax: 100_000,
  pushDevices: 0,
  notifiedShare: 0.5,
  openedShare: 0,
  webPushShare: 1,
  hasTls: false,
  nodes: undefined,
  shards: undefined,
  costs: COSTS,
};

const CONNECT_SECONDS = 100e-6 * CLIENT_RATIOS.connect.database;
const REFRESH_SECONDS = 30e-6 * CLIENT_RATIOS.refresh.database;

function assertNear(value: number, wanted: number, share = 1e-9): void {
  assert.ok(Math.abs(value - wanted) <= wanted * share, `${value} is not near ${wanted}`);
}

describe('cluster traffic', () => {
  it('gives each shard one leader and its replicas', () => {
    const { stores } = computeTraffic({ nodes: 20, shards: 128, replicas: 3 }, DIRECTS);
    const held = sumBy(stores, (store) => store.held);
    assertNear(
      sumBy(stores, ({ led }) => led),
      1,
    );
    // The first shard has five replicas.
    assertNear(held, 3 + 2 / 128);
    assertNear(
      sumBy(stores, ({ peers }) => sumBy(peers.values(), Number)),
      2 * (held - 1),
    );
  });

  it('interpolates between simulated sizes, and keeps the counts of the largest beyond them', () => {
    const getRows = (nodes: number): number => readSimulatedCounts(nodes).rowRecords;
    assert.ok(getRows(3) > getRows(1));
    assertNear(getRows(2), (getRows(1) + getRows(3)) / 2);
    assert.equal(getRows(1000), getRows(128));
    assert.equal(countCalls(255), countCalls(9));
  });

  it('groups stores without changing their work', () => {
    const traffic = computeTraffic({ nodes: 50, shards: 256, replicas: 3 }, DIRECTS);
    const demand = { messagesPerSecond: 10_000, connections: 1000 };
    const grouped = traffic.groups.flatMap((group) =>
      Array.from({ length: group.count }, () => group),
    );
    const [all, some] = [traffic.stores, grouped].map((stores) =>
      sumBy(computeWork(traffic, demand, 5, stores), ({ store }) => store.slabs ?? 0),
    );
    assert.ok(traffic.groups.length < 50);
    assertNear(some ?? 0, all ?? 1);
  });

  it('counts one marker for a group member who reads at once', () => {
    const countMarkers = (mergedShare: number): number =>
      computeTraffic({ nodes: 3, shards: 16, replicas: 3 }, { ...DEFAULT_USAGE, mergedShare })
        .marks;
    assertNear(countMarkers(0), 6.8);
    assertNear(countMarkers(1), 4.1);
  });

  it('adds no control frames with the size of a quiet cluster', () => {
    for (const store of computeTraffic({ nodes: 32, shards: 32, replicas: 3 }, DIRECTS).stores)
      assert.equal(countControlFrames(200, store), countControlFrames(100, store));
  });

  it('predicts the slabs that a real writer sends with deferral', () => {
    const [seconds, deferrable] = [1000, 15];
    for (const [urgent, waiting] of [
      [0, 'deferrable'],
      [2, 'deferrable'],
      [20, 'deferrable'],
      [0, 'unroutes'],
      [2, 'unroutes'],
    ] as const) {
      const rates = { urgent, deferrable: 0, [waiting]: deferrable };
      const waitingKind = waiting === 'unroutes' ? RECORD.unroutes : RECORD.receipts;
      const [time, random] = [new VirtualTime(), seededRandom(1)];
      let slabs = 0;
      const writer: SlabWriter = new SlabWriter(
        (slab) => {
          slabs++;
          slab.clear();
          writer.recycle(slab);
        },
        (flush) => time.soon(flush),
      );
      writer.setDeferral(time);
      const all = urgent + deferrable;
      for (let i = 0; i < seconds * all; i++) {
        const kind = random.unit() * all < urgent ? RECORD.row : waitingKind;
        writer.write({ kind }, new Uint8Array(0));
        writer.flush();
        time.advanceSync((-Math.log(1 - random.unit()) * 1000) / all);
      }
      assertNear(countSlabs(rates, 17, 0), slabs / seconds, 0.05);
      assert.equal(countSlabs(rates, 16, 0), all);
    }
  });
});

describe('fitting costs to benchmark runs', () => {
  function createRun(
    nodes: number,
    messagesPerSecond: number,
    mix: MessageMix,
    hasSearch = false,
  ): Run {
    const shape = { nodes, shards: 16, replicas: Math.min(nodes, 3) };
    const demand = { messagesPerSecond, connections: 200 };
    const isPaced = messagesPerSecond < 6000;
    const gatherMs = isPaced ? COSTS.gatherMs : 14 + 2 * nodes;
    const works = computeWork(computeTraffic(shape, mix), demand, gatherMs);
    const entries = messagesPerSecond * (1 + mix.marks);
    const syncsPerSecond = 1000 / (gatherMs + 1000 / entries);
    const search = hasSearch ? computeSearchWork(shape, demand) : {};
    const cores = mapParts(
      (part) =>
        sumBy(works, (work) => computeCores(work[part], COSTS.unitUs[part])) / nodes +
        computeCores(search, COSTS.searchUs[part]),
    );
    const run = { shape, mix, ...demand, cores, isPaced, coresLeft: 4, syncsPerSecond, p99Ms: 0 };
    const aloneMs = isPaced ? 5 * 10 ** computeUtilization(run) : 120;
    return { ...run, p99Ms: aloneMs * Math.min(nodes, 2) };
  }

  function madeUpRuns(): Runs {
    const runs = [1, 2, 3].flatMap((nodes) => [
      ...[0, 300, 6000].map((rate) => createRun(nodes, rate, DIRECTS)),
      createRun(nodes, 2000, { ...DIRECTS, marks: 1 }),
      createRun(nodes, 400, { ...DIRECTS, groupShare: 1 }),
    ]);
    const withSearch = [0, 500].map((rate) => createRun(1, rate, DIRECTS, true));
    return { ...COSTS, runs, withSearch };
  }

  it('keeps P99 unchanged when two of the runs stall', () => {
    const made = madeUpRuns();
    const runs = made.runs.map((run, i) => (i === 1 || i === 6 ? { ...run, p99Ms: 900 } : run));
    assert.deepEqual(fitCosts({ ...made, runs }).p99Ms, COSTS.p99Ms);
  });

  it('finds costs that predict a larger cluster than the ones measured', () => {
    const costs = { ...fitCosts(madeUpRuns()), users: COSTS.users };
    assert.deepEqual([costs.gatherMs, costs.fullGatherMs, costs.furtherNodeMs], [2, 16, 2]);
    const query = { ...QUESTION, users: 2e6, nodes: 8, habits: DEFAULT_USAGE };
    assertNear(planCapacity({ ...query, costs }).nodeCores, planCapacity(query).nodeCores, 0.05);
  });

  it('reproduces the bundled costs from the bundled runs', () => {
    const text = readFileSync(getBundledCostsPath(), 'utf8');
    const runs = JSON.parse(text) as Runs & { sustained: SustainedRuns };
    assert.deepEqual(fitSustained(fitCosts(runs), runs.sustained), parseCosts(text, ''));
  });

  it('reads a file from version 0.2.0, which has no session costs', () => {
    const costs = parseCosts(JSON.stringify({ ...COSTS, sessionUs: undefined }), 'a.json');
    assert.deepEqual(costs, { ...COSTS, sessionUs: readBundledCosts().sessionUs });
  });

  it('reads a file from version 0.3.0, whose slabs include their wakeups', () => {
    const unitUs = { ...COSTS.unitUs, store: { seconds: 0, turns: 0, slabs: 277 } };
    const old = { ...COSTS, unitUs, linkUs: undefined, push: undefined };
    const costs = parseCosts(JSON.stringify(old), 'a.json');
    const { linkUs, push } = readBundledCosts();
    const { storeSlab: slabs, call: calls } = linkUs;
    assert.deepEqual(costs.unitUs.store, { seconds: 0, turns: 277 - slabs, slabs, calls });
    assert.deepEqual(costs.push, push);
  });

  it('rejects an unrelated file and reports what is missing', () => {
    assert.throws(
      () => parseCosts('{', 'a.json'),
      /a\.json is not a valid costs file: it is not JSON/,
    );
    assert.throws(() => parseCosts('null', 'a.json'), /gatherMs is not a non-negative number/);
    const wrong = { ...COSTS, unitUs: { ...COSTS.unitUs, store: { seconds: 0, turns: -1 } } };
    assert.throws(() => parseCosts(JSON.stringify(wrong), 'a.json'), /unitUs\.store\.turns is not/);
  });
});

describe('a capacity plan', () => {
  it('uses the fewest nodes that suffice, and fits exactly as many users as it reports', () => {
    assert.equal(planCapacity(QUESTION).nodes, 1);
    const query = { ...QUESTION, users: 25e6 };
    const { nodes, fits, usersMax } = planCapacity(query);
    assert.ok(fits && nodes > 3);
    assert.equal(planCapacity({ ...query, nodes: nodes - 1 }).fits, false);
    assert.equal(planCapacity({ ...query, nodes, users: usersMax }).fits, true);
    assert.equal(planCapacity({ ...query, nodes, users: usersMax + 1 }).fits, false);
  });

  it('gains nothing from more cores when a thread is saturated, and scales less than tenfold with ten times the nodes', () => {
    const most = (nodes: number, cores: number): number =>
      planCapacity({
        ...QUESTION,
        nodes,
        gatewayThreads: 1,
        machine: { ...QUESTION.machine, cores },
      }).messagesPerSecondMax;
    assert.ok(most(3, 1) < most(3, 8));
    assert.equal(most(3, 8), most(3, 64));
    assert.ok(most(12, 8) > most(3, 8));
    assert.ok(most(120, 8) < 10 * most(12, 8));
  });

  it('charges PostgreSQL for token refreshes and reconnects, and reports it as a limit', () => {
    const query = { ...QUESTION, users: 30e6, nodes: 32 };
    const quiet = planCapacity(query);
    // 300,000 online users refresh a token every nine minutes.
    assertNear(quiet.databaseCores, 32 * 0.001 + (300_000 / 540) * REFRESH_SECONDS, 0.01);
    const busy = planCapacity({ ...query, reconnectsPerHour: 12, databaseCoresMax: 0.1 });
    assertNear(busy.databaseCores - quiet.databaseCores, 1000 * CONNECT_SECONDS, 0.01);
    assert.ok(busy.used.store > quiet.used.store && busy.used.gateway > quiet.used.gateway);
    assert.deepEqual([busy.fits, busy.limit], [false, 'database']);
  });

  it('gives a node several gateway threads, and at most two in a large cluster', () => {
    const query = { ...QUESTION, users: 3e6, nodes: 1 };
    const [one, several] = [planCapacity({ ...query, gatewayThreads: 1 }), planCapacity(query)];
    assert.deepEqual(
      [
        several.gatewayThreads,
        ...[16, 17].map((nodes) => planCapacity({ ...query, nodes }).gatewayThreads),
      ],
      [3, 3, 2],
    );
    assert.ok(several.used.gateway < one.used.gateway / 2 && several.used.store > one.used.store);
  });

  it('divides a machine among its nodes, and reserves connections for all of them', () => {
    const query = { ...QUESTION, users: 12e6, nodesPerMachine: 3, gatewayThreads: 1 };
    const shared = planCapacity(query);
    assert.deepEqual([shared.machines, shared.nodes], [3, 9]);
    const alone = planCapacity({ ...query, nodes: 9, nodesPerMachine: 1 });
    assert.equal(shared.used.store, alone.used.store);
    assertNear(shared.used.cores, 3 * alone.used.cores, 0.01);
    assertNear(shared.used.memory, 3 * alone.used.memory, 0.01);
    assertNear(shared.used.connections, 120_000 / 6 / 100_000);
  });

  it('counts the rows that push writes, and reports them as a limit', () => {
    const habits = { ...QUESTION.habits, onlineShare: 0 };
    // 1,000 messages per second reach two devices each, and half of the recipients cost two rows.
    const query = { ...QUESTION, habits, users: 720_000, nodes: 3, databaseRowsMax: 1000 };
    const [without, plan] = [planCapacity(query), planCapacity({ ...query, pushDevices: 2 })];
    // The trace adds 20 rows, and the three workers' lists 24.
    assertNear(plan.used.rows - without.used.rows, 1044 / 1000 / 0.7, 0.01);
    assert.equal(
      planCapacity({ ...query, pushDevices: 2, notifiedShare: 0 }).used.rows,
      without.used.rows,
    );
    assertNear(plan.databaseCores - without.databaseCores, 2000 * 30e-6 + 500 * 55e-6, 0.01);
    assert.deepEqual([without.fits, plan.fits, plan.limit], [true, false, 'rows']);
  });

  it('counts the rows of last-seen times and of the search index', () => {
    const countRows = (changes: Partial<PlanRequest>): number =>
      planCapacity({ ...QUESTION, users: 7200, nodes: 3, ...changes }).used.rows * 70_000;
    // 72 online users send ten messages per second, which are indexed at once.
    assertNear(countRows({ reconnectsPerHour: 500 }) - countRows({}), 20, 0.02);
    const habits = { ...QUESTION.habits, hasSearch: true };
    assertNear(countRows({ habits }) - countRows({}), 20, 0.02);
  });

  it('charges a connect for each opened notification, and a refresh if the token has expired', () => {
    // 1,000 messages per second notify 500 recipients, on two devices each.
    const query = { ...QUESTION, users: 720_000, nodes: 3, pushDevices: 2 };
    const opened = planCapacity({ ...query, openedShare: 0.4 });
    assert.equal(opened.reconnectsPerSecond, 200);
    // Each user opens one notification an hour, and a token lasts nine minutes.
    const seconds = 200 * CONNECT_SECONDS + (200 / 1.15) * REFRESH_SECONDS;
    assertNear(opened.databaseCores - planCapacity(query).databaseCores, seconds, 0.01);
    assert.equal(planCapacity({ ...query, openedShare: 1, pushDevices: 0 }).reconnectsPerSecond, 0);
  });

  it('charges gateways for client TLS, and push workers for Web Push', () => {
    const push = { ...COSTS.push, sent: { ...COSTS.push.sent, workerUs: 1000 } };
    const query = {
      ...QUESTION,
      users: 720_000,
      nodes: 1,
      pushDevices: 1,
      costs: { ...COSTS, push },
    };
    const [plain, secure] = [planCapacity(query), planCapacity({ ...query, hasTls: true })];
    assert.ok(secure.used.gateway > plain.used.gateway);
    assertNear(secure.memoryBytes - plain.memoryBytes, (7200 * 7000) / 0.7, 0.001);
    assert.ok(planCapacity({ ...query, webPushShare: 0 }).used.push < plain.used.push);
  });

  it('reserves memory for the Links to every other node', () => {
    const getBytes = (nodes: number): number =>
      planCapacity({ ...QUESTION, users: 1, nodes, gatewayThreads: 1 }).memoryBytes;
    assertNear(getBytes(13) - getBytes(3), 10 * 6 * 150e3, 0.001);
  });

  it('reports that 1,000 nodes were not simulated, and that 4,200 do not fit', () => {
    const plan = planCapacity({ ...QUESTION, nodes: 1000 });
    assert.deepEqual([plan.canBeBuilt, plan.isSimulated, plan.shards], [true, false, 4096]);
    const huge = planCapacity({ ...QUESTION, nodes: 4200, shards: 256 });
    assert.deepEqual([huge.canBeBuilt, huge.fits, huge.leadingNothing], [false, false, 4200 - 256]);
  });

  it('suggests the size with the most users if none suffices', () => {
    const plan = planCapacity({ ...QUESTION, users: 1e10 });
    assert.deepEqual([plan.fits, plan.canBeBuilt], [false, true]);
    assert.match(formatPlan(plan, QUESTION), /PgBouncer/);
    assert.doesNotMatch(formatPlan(plan, QUESTION), /--nodes-per-machine/);
    assert.ok(plan.usersMax > planCapacity({ ...QUESTION, nodes: 128 }).usersMax);
  });

  for (const [step, relieved] of [
    ['redis', 'rows'],
    ['search', 'rows'],
    ['accounts', 'rows'],
    ['rotation', 'rows'],
    ['standbys', 'database'],
    ['nats', 'store'],
  ] as const)
    it(`prints and applies the ${step} settings from their size on`, () => {
      const { brokersMin, settings } = SCALE_SETTINGS[step];
      const chat = { habits: DEFAULT_USAGE, notifiedShare: 0.6, nodesPerMachine: 3 };
      const query = {
        ...QUESTION,
        ...DEFAULT_CLUSTER,
        ...chat,
        costs: readBundledCosts(),
        users: brokersMin * 100_000,
      };
      const before = planCapacity({ ...query, nodes: brokersMin - 1 });
      const after = planCapacity({ ...query, nodes: brokersMin });
      for (const line of settings)
        assert.deepEqual(
          [before, after].map((plan) => formatPlan(plan, query).includes(line)),
          [false, true],
        );
      assert.ok(after.used[relieved] < 0.98 * before.used[relieved]);
      // A step that relieves PostgreSQL must come before PostgreSQL is the limit.
      if (relieved !== 'store') assert.ok(before.limit !== 'rows' && before.limit !== 'database');
      if (step === 'redis' || step === 'standbys' || step === 'nats')
        assert.ok(before.serviceMachines[step] === 0 && after.serviceMachines[step] > 1);
    });

  it('sizes disks for every replica with headroom, and needs more nodes for small disks', () => {
    const query = { ...QUESTION, users: 1e6 };
    const stored = 1e6 * 40 * 365 * 330;
    assertNear(planCapacity({ ...query, nodes: 3 }).diskBytes, stored / 0.7, 0.001);
    const plan = planCapacity({ ...query, machine: { ...query.machine, diskBytes: 2e12 } });
    assert.deepEqual([plan.fits, plan.limit], [true, 'disk']);
    assert.ok(plan.nodes * 2e12 > (3 * stored) / 0.7);
  });

  it('raises P99 with load and inter-node latency, and reports none above full load', () => {
    const p99 = (users: number, roundTripMs = 0): number | null =>
      planCapacity({ ...QUESTION, users, nodes: 3, machine: { ...QUESTION.machine, roundTripMs } })
        .p99Ms;
    assertNear((p99(1000, 10) ?? 0) - (p99(1000) ?? 0), 20, 0.02);
    assert.ok((p99(5e6) ?? 0) > (p99(1000) ?? Infinity));
    assert.equal(p99(1e9), null);
  });

  it('moves P99 from the idle value to the full-load value', () => {
    const habits = { ...QUESTION.habits, peak: 1, onlineShare: 0 };
    const at = (perSecond: number): Plan =>
      planCapacity({
        ...QUESTION,
        nodes: 3,
        users: 86_400,
        habits: { ...habits, messagesEach: perSecond },
      });
    assertNear(at(1).p99Ms ?? 0, 2 * COSTS.p99Ms.calm, 0.15);
    assertNear(at(at(1).messagesPerSecondMax).p99Ms ?? 0, 2 * COSTS.p99Ms.full, 0.02);
  });
});

describe('measuring a machine', () => {
  const MACHINE: MachineInfo = {
    name: 'made up',
    cores: 4,
    memoryBytes: 1e12,
    diskFreeBytes: 1e14,
    connectionsMax: 1e7,
    openFilesMax: 1e7,
  };

  function triedAt(rate: number, store: number, p99Ms = 5): StepResult {
    const run = {
      shape: { nodes: 1, shards: 16, replicas: 1 },
      ...{ mix: DIRECTS, connections: 200, messagesPerSecond: rate, isPaced: true, refusal: '' },
      ...{ cores: mapParts((part) => (part === 'store' ? store : 0)), coresLeft: 4, p99Ms },
      syncsPerSecond: rate,
    };
    return evaluateRun(run, rate, MACHINE.cores);
  }

  it('reports a sustained rate just below the overload point, and identifies the bottleneck thread', async () => {
    for (const most of [120, 1500, 9000]) {
      const tried = await rampUp(6, (rate) =>
        Promise.resolve(triedAt(rate, 0.7 * (rate / most) ** 0.5)),
      );
      const { carried: sustained, limit, users } = computeCapacity(tried, MACHINE, DEFAULT_USAGE);
      const rate = sustained?.messagesPerSecond ?? 0;
      assert.ok(rate <= most && rate > most * 0.85, `${rate} of ${most}`);
      assert.equal(limit, 'store');
      assertNear(users, (rate * 86_400) / 3 / 40, 0.0001);
    }
  });

  it('reports zero users when all messages are late', async () => {
    const tried = await rampUp(6, (rate) => Promise.resolve(triedAt(rate, 0.1, 900)));
    const { carried: sustained, limit, users } = computeCapacity(tried, MACHINE, DEFAULT_USAGE);
    assert.deepEqual([sustained, limit, users], [null, 'delay', 0]);
  });

  it('identifies any other resource that is scarcer', () => {
    const getLimit = (facts: Partial<MachineInfo>): readonly unknown[] => {
      const { limit, users } = computeCapacity(
        [triedAt(1000, 0.5)],
        { ...MACHINE, ...facts },
        DEFAULT_USAGE,
      );
      return [limit, users];
    };
    assert.deepEqual(getLimit({}), ['trial', 720_000]);
    assert.deepEqual(getLimit({ connectionsMax: 1000 }), ['connections', 5000]);
    assert.deepEqual(getLimit({ openFilesMax: 1024 }), ['files', 120]);
    assert.deepEqual(getLimit({ diskFreeBytes: 1e9 }), ['disk', 0]);
    assert.equal(getLimit({ memoryBytes: 1.6e9 })[0], 'memory');
  });
});
