/**
 * Records which shared dependencies this node cannot use, for readiness and metrics. Report from the main thread, and
 * keep probing a lost dependency, because a node that has left rotation gets no requests.
 */
export type Dependency = 'database' | 'files';

const lost = new Set<Dependency>();

/** Idempotent. */
export function setDependencyLost(dependency: Dependency, isLost: boolean): void {
  if (isLost) lost.add(dependency);
  else lost.delete(dependency);
}

export function isDependencyLost(dependency: Dependency): boolean {
  return lost.has(dependency);
}
