/** Shows the server's health checks, which are the same as those of `parley doctor`. */
import type { ReactNode } from 'react';
import { ALWAYS, useQuery } from './admin-client.ts';
import { adminStrings } from './admin-strings.ts';
import type { Cluster, HealthCheck, Trouble } from './contract.ts';
import { getOutageScope } from './health.ts';

/** Lets several open consoles share one evaluation. */
const REQUEST = { routine: true, ageMsMax: 2000 };

export function HealthSummary({
  cluster,
  isSetUp,
}: {
  cluster: Cluster;
  isSetUp: boolean;
}): ReactNode {
  const { answer, error } = useQuery('CheckHealth', REQUEST, ALWAYS);
  const checks = answer?.checks ?? [];
  const failed = checks.filter(({ status }) => status === 'failed');
  const others = checks.filter(({ status }) => status !== 'failed');
  const count = (status: HealthCheck['status']): number =>
    checks.filter((check) => check.status === status).length;
  const outage = getOutageScope(cluster);
  const hasProblems = error !== undefined || failed.length + count('unknown') > 0;
  const isCalm = outage === 'none' && !hasProblems && (isSetUp || answer === undefined);
  const getTitle = (): string => {
    if (outage !== 'none') return adminStrings.standstill[outage];
    if (hasProblems) return adminStrings.needsLook;
    if (answer === undefined) return adminStrings.checking;
    return isSetUp ? adminStrings.isWell : adminStrings.setupIncomplete;
  };
  const totals = (['failed', 'unknown', 'passed'] as const)
    .filter((status) => count(status) > 0)
    .map((status) => adminStrings.checkTotals[status](count(status)));
  return (
    <>
      <div className={isCalm ? 'admin-state well' : 'admin-state'} role="status">
        <b>{getTitle()}</b>
        <span>{error ?? totals.join(' · ')}</span>
      </div>
      {answer !== undefined && (
        <div className="admin-checks">
          {failed.map((check) => (
            <CheckRow key={check.name} check={check} />
          ))}
          <details open={hasProblems && failed.length === 0}>
            <summary>
              {failed.length === 0 ? adminStrings.allChecks : adminStrings.otherChecks}
            </summary>
            {others.map((check) => (
              <CheckRow key={check.name} check={check} />
            ))}
            <p className="admin-check muted">{adminStrings.doctorKnows}</p>
          </details>
        </div>
      )}
    </>
  );
}

function CheckRow({ check }: { check: HealthCheck }): ReactNode {
  const { name, status, troubles = [], unchecked = [], count = 0 } = check;
  const titles: Readonly<Record<string, string>> = adminStrings.checks;
  return (
    <div className="admin-check" data-status={status}>
      <b>{titles[name] ?? name}</b>
      <span className="admin-check-status">{adminStrings.checkStatus[status]}</span>
      {name === 'files' && status === 'passed' && (
        <p className="muted">{adminStrings.filesChecked(count)}</p>
      )}
      {troubles.map((problem, i) => (
        <p key={describe(problem)} lang="en">
          {describe(problem)}
          {problem.advice !== troubles[i + 1]?.advice && (
            <span className="muted">{toSentence(problem.advice)}</span>
          )}
        </p>
      ))}
      {unchecked.length > 0 && (
        <p className="muted" lang="en">
          {unchecked.map(describe).join(' ')}
        </p>
      )}
    </div>
  );
}

/** The server describes problems in English. */
function describe({ node = 0, what }: Trouble): string {
  return toSentence(node === 0 ? what : `node ${node} ${what}`);
}

function toSentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}
