/** Runs the health checks on request. Nothing runs unless an operator, the console or a metrics scrape requests it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { gauge, type MetricSample } from '../../core/monitoring/observe.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type * as pb from '../../proto/gen/parley/admin/v1/troubles_pb.ts';
import { CHECK_NAMES, evaluateChecks } from './checks.ts';
import { addServiceFacts, collectFacts, type FactSources } from './collect-facts.ts';
import type { Facts } from './contract.ts';
import { withDeadline } from '../../platform/system/deadline.ts';
import { isReachable } from './node-findings.ts';
import { NodeProbes, type ProbeSources } from './node-probes.ts';
import { SharedResult } from './shared-result.ts';

type Report = Plain<pb.HealthReport>;

const SLOW_NODE_MS = 1000;
/** A leadership transfer or a busy thread fails these checks for a moment, so a second sample must confirm a failure. */
const VOLATILE_CHECKS: ReadonlySet<string> = new Set(['nodes', 'shards', 'replicas']);
const CONFIRM_MS = 1500;
const METRICS_MS = 60_000;
/** The number of nodes that may evaluate the checks for the other nodes' metrics. */
const EVALUATORS_MAX = 3;
const NO_REPORT = { checks: CHECK_NAMES.map((name) => ({ name, status: 'unknown' })) };

export class HealthService {
  readonly #sources: ProbeSources & FactSources;
  readonly #probes: NodeProbes;
  readonly #routine = new SharedResult(async () => evaluateChecks(await this.#collect(true)));
  readonly #forMetrics = new SharedResult(() => this.#fetchSharedReport().catch(() => NO_REPORT));

  constructor(sources: ProbeSources & FactSources) {
    this.#sources = sources;
    this.#probes = new NodeProbes(sources);
  }

  async check({ routine, ageMsMax }: Plain<pb.CheckHealthRequest>): Promise<Report> {
    if (routine) return this.#routine.get(ageMsMax);
    // Check the services last, so that the time spent loading client libraries does not skew the clock comparison.
    return evaluateChecks(await addServiceFacts(this.#sources, await this.#collect(false)));
  }

  probeNode(isRoutine: boolean): Promise<Fields<pb.NodeHealth>> {
    return this.#probes.run(isRoutine);
  }

  checkFiles(after: string): Promise<Fields<pb.CheckFilesResponse>> {
    return this.#probes.files.checkPage(after);
  }

  async listSlowNodes(): Promise<Fields<pb.ListSlowNodesResponse>> {
    const { membership, getCalls } = this.#sources;
    const pings = membership.nodes.map((node) =>
      withDeadline(Promise.allSettled([getCalls(node).getFeatureLevel({})]), SLOW_NODE_MS).then(
        () => [],
        () => [node],
      ),
    );
    return { nodes: (await Promise.all(pings)).flat() };
  }

  /** Returns the previous report and refreshes it in the background, so that a scrape never waits for another node. */
  metrics(): readonly MetricSample[] {
    void this.#forMetrics.get(METRICS_MS);
    const help =
      '1 for the current status of each cluster-wide health check: passed, failed, unknown or off';
    return (this.#forMetrics.latest?.checks ?? []).map(({ name, status }) => ({
      ...gauge('parley_health_check', help, 1),
      labels: { check: name, status },
    }));
  }

  /** The first node that responds evaluates the checks for all, so the number of calls grows linearly with the cluster. */
  async #fetchSharedReport(): Promise<Report> {
    const { config, membership, getCalls } = this.#sources;
    const request = { routine: true, ageMsMax: METRICS_MS };
    for (const node of membership.nodes.slice(0, EVALUATORS_MAX)) {
      if (node === config.nodeId) break;
      const report = await getCalls(node)
        .checkHealth(request)
        .catch(() => undefined);
      if (report !== undefined) return report;
    }
    return this.check(request);
  }

  async #collect(isRoutine: boolean): Promise<Facts> {
    const facts = await collectFacts(this.#sources, isRoutine);
    const { checks } = evaluateChecks(facts);
    const isDoubtful = checks.some(
      ({ name, status }) => status === 'failed' && VOLATILE_CHECKS.has(name),
    );
    if (!isDoubtful || !facts.cluster.nodes.every(isReachable)) return facts;
    await sleep(CONFIRM_MS, undefined, { ref: false });
    return collectFacts(this.#sources, isRoutine);
  }
}
