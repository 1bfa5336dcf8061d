/** Supplies the reason codes that versions up to 0.6.0 omit. These patterns match released text, so they never change. */
import type { Plain } from '../../proto/codec.ts';
import type { ClusterNode } from '../../proto/gen/parley/admin/v1/admin_pb.ts';
import type { UnreachableReason } from '../cluster-view.ts';
import type { ProblemReason } from '../problems.ts';
import type { Finding } from './contract.ts';

const PROBLEMS: readonly (readonly [RegExp, ProblemReason])[] = [
  [/^cannot use the log engine|that the log engine (has lost|no longer has)$/, 'log-engine'],
  [/^cannot use PostgreSQL /, 'database'],
  [/^cannot use the search engine /, 'search-engine'],
  [/^cannot open, create or delete a search index/, 'search-index'],
];

const UNREACHABLE: readonly (readonly [RegExp, UnreachableReason])[] = [
  [/^it has a different key file/, 'untrusted'],
  [/^its certificate /, 'certificate'],
  [/^its version |^it runs an incompatible version/, 'version'],
];

export function hasReason({ reason, what }: Finding, wanted: ProblemReason): boolean {
  return (reason ?? PROBLEMS.find(([pattern]) => pattern.test(what))?.[1]) === wanted;
}

export function getUnreachableReason(node: Plain<ClusterNode>): string | undefined {
  const { unreachable, unreachableReason } = node;
  return unreachableReason ?? UNREACHABLE.find(([pattern]) => pattern.test(unreachable))?.[1];
}
