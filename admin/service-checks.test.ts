import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Diagnosis } from '../core/monitoring/diagnosis.ts';
import { diagnoseHosts } from '../platform/database/database-check.ts';
import { describeProblem } from './service-checks.ts';

const REFUSED = { cause: 'the connection was refused', fix: 'start it' };

function describeHosts(...problems: (Diagnosis | undefined)[]): string {
  const diagnosis = diagnoseHosts(
    problems.map((problem, i) => ({ host: { url: `postgresql://db${i}:5432/parley` }, problem })),
  );
  assert.ok(diagnosis !== undefined);
  const { what, reason } = describeProblem('PostgreSQL', diagnosis, 'database');
  return reason === undefined ? what : `${what} [${reason}]`;
}

describe('the check of a database with several hosts', () => {
  it('reports a standby problem if the primary works', () => {
    assert.equal(
      describeHosts(undefined, REFUSED),
      'has a problem with PostgreSQL: a standby is unavailable (db1:5432: the connection was refused), but the primary db0:5432 works',
    );
  });

  it('reports the database as unusable if there is no primary', () => {
    assert.match(
      describeHosts(REFUSED, REFUSED),
      /^cannot use PostgreSQL: no host.* \[database\]$/,
    );
  });
});
