/**
 * Keeps a child process that runs out of memory from taking the server with it. At the memory limit, Kubernetes kills
 * every process of the container, so the guard kills the largest child just before. The guard runs in the parent,
 * because a busy child runs no timers.
 */
import { writeFileSync } from 'node:fs';
import type { Timer, Timers } from '../../core/clock.ts';
import { KIB, MIB } from '../../core/units.ts';
import { readKernelFile, type MemoryLimit } from './machine-resources.ts';

interface MemoryGuardOptions {
  readonly findLimit: () => MemoryLimit | undefined;
  readonly timers: Timers;
}

interface GuardedChild {
  /** Undefined if the process could not be started. */
  readonly pid: number | undefined;
  readonly heapMb: number;
  /** Also kills the child's own children. */
  readonly kill: () => void;
}

/** Returns how the child ran out of memory and what to do, phrased to follow "the process", or '' if it did not. */
type EndWatch = (signal: string | null) => string;

const CHECK_MS = 25;
/** A killed child gets this many checks to release its memory before the next child is killed. */
const GRACE_CHECKS = 8;
const OOM_SCORE_MAX = '1000';

export class MemoryGuard {
  readonly #options: MemoryGuardOptions;
  /** The value is '' until the guard kills the child. */
  readonly #causes = new Map<GuardedChild, string>();
  #timer: Timer | undefined;
  #graceChecks = 0;

  constructor(options: MemoryGuardOptions) {
    this.#options = options;
  }

  /** Call the result when the child has exited, with the signal that ended it unless you sent that signal. */
  watch(child: GuardedChild): EndWatch {
    const { findLimit, timers } = this.#options;
    if (child.pid === undefined) return () => '';
    preferAsVictim(child.pid);
    this.#causes.set(child, '');
    const limit = findLimit();
    if (limit !== undefined) this.#timer ??= timers.every(CHECK_MS, () => this.#check(limit));
    return (signal) => {
      const cause = this.#causes.get(child);
      this.#causes.delete(child);
      if (this.#causes.size === 0) {
        this.#timer?.cancel();
        this.#timer = undefined;
        this.#graceChecks = 0;
      }
      return cause || explainSignal(signal, child.heapMb);
    };
  }

  #check(known: MemoryLimit): void {
    if (this.#graceChecks-- > 0 || readSpareBytes(known) >= 0) return;
    // The operator may have raised the limit without a restart.
    const limit = this.#options.findLimit();
    if (limit === undefined || readSpareBytes(limit) >= 0) return;
    const [largest] = [...this.#causes]
      .filter(([, cause]) => cause === '')
      .map(([child]) => ({ child, bytes: measureTree(String(child.pid)) }))
      .sort((a, b) => b.bytes - a.bytes);
    if (largest === undefined) return;
    this.#causes.set(
      largest.child,
      `was stopped because the server was close to its memory limit of ${Math.round(limit.bytes / MIB)} MiB: raise that limit`,
    );
    this.#graceChecks = GRACE_CHECKS;
    largest.child.kill();
  }
}

/** Returns the memory that is left above a margin, which covers what a child allocates between two checks. */
export function readSpareBytes(limit: MemoryLimit): number {
  return limit.bytes - Math.min(limit.bytes / 10, 256 * MIB) - limit.readUsedBytes();
}

/** Otherwise the kernel kills the largest process, which is usually the server. The child's children inherit the score. */
function preferAsVictim(pid: number): void {
  try {
    writeFileSync(`/proc/${pid}/oom_score_adj`, OOM_SCORE_MAX);
  } catch {
    // The system is not Linux, or the process has exited.
  }
}

/** Includes descendants such as ffmpeg. */
function measureTree(pid: string): number {
  const kib = /^RssAnon:\s*(\d+)/m.exec(readKernelFile(`/proc/${pid}/status`))?.[1] ?? 0;
  const children: string[] =
    readKernelFile(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
  return children.reduce((sum, child) => sum + measureTree(child), Number(kib) * KIB);
}

function explainSignal(signal: string | null, heapMb: number): string {
  // V8 aborts the process when its heap is full.
  if (signal === 'SIGABRT')
    return `aborted, probably because its heap of ${heapMb} MiB was full: see docs/operate/resource-limits.md`;
  if (signal === 'SIGKILL')
    return 'was killed, probably because the server ran out of memory: give the server more memory';
  return '';
}
