/** Converts a health report to the list of findings that `parley doctor` prints. */
import type { Plain } from '../proto/codec.ts';
import type { ServerStatus } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import type { HealthCheck, Trouble } from '../proto/gen/parley/admin/v1/troubles_pb.ts';

export type Finding = Plain<Trouble>;
type StoppedStatus = Pick<Plain<ServerStatus>, 'notReady' | 'stoppedReason'>;

/** Returns the problems, followed by one finding for each reason that checks could not run. */
export function listFindings(checks: readonly Plain<HealthCheck>[]): readonly Finding[] {
  const reasons = new Map<string, Finding & { readonly names: ReadonlySet<string> }>();
  for (const { name, unchecked } of checks)
    for (const reason of unchecked) {
      const key = `${reason.node} ${reason.what}`;
      reasons.set(key, { ...reason, names: new Set(reasons.get(key)?.names).add(name) });
    }
  const skipped = [...reasons.values()].map(({ node, what, names, ...rest }) => ({
    node: 0,
    what: `could not check ${[...names].join(', ')}: ${formatProblem({ node, what })}`,
    ...rest,
  }));
  // One problem can fail several checks.
  const problems = checks.flatMap(({ troubles }) => troubles);
  return [...new Map(problems.map((one) => [formatProblem(one), one])).values(), ...skipped];
}

export function formatProblem({ node, what }: Omit<Finding, 'advice'>): string {
  return node === 0 ? what : `node ${node} ${what}`;
}

/** Returns "is not running", followed by the reasons that add information. */
export function describeNotRunning({ notReady, stoppedReason }: StoppedStatus): string {
  return stoppedReason === 'no-server'
    ? 'is not running'
    : `is not running: ${notReady.join('; ')}`;
}

/** Returns the finding to report when the server is not running on this machine. */
export function diagnoseNotRunning(status: StoppedStatus): Finding {
  const isMissing = status.stoppedReason === 'missing-directory';
  return {
    node: 0,
    what: `the local server ${describeNotRunning(status)}`,
    advice: isMissing
      ? 'if the data was lost, check whether you need "parley restore" before you start the server (docs/operate/recover-from-a-failure.md); otherwise, correct the path or start the server'
      : 'start it, or check its log; to check another node, run this command there',
  };
}
