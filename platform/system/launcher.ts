/**
 * A small process that spawns the file-processing programs. Spawning copies the parent's page tables, which would take
 * up to 100 ms in the server process and block it from serving requests.
 */
import { killAll, runIsolated, type Program, type ProgramResult } from './isolated-process.ts';
import { findContainerLimit } from './machine-resources.ts';
import { MemoryGuard } from './memory-guard.ts';
import { REAL_TIMERS } from './real-time.ts';

export interface LaunchRequest {
  readonly id: number;
  readonly program: Program;
}

export type LaunchResult =
  | { readonly id: number; readonly result: ProgramResult }
  /** The program could not be started, or its output could not be read. */
  | { readonly id: number; readonly fault: string };

const guard = new MemoryGuard({ findLimit: findContainerLimit, timers: REAL_TIMERS });

async function handleRequest({ id, program }: LaunchRequest): Promise<LaunchResult> {
  try {
    return { id, result: await runIsolated(program, guard) };
  } catch (error) {
    return { id, fault: String(error) };
  }
}

process.on('message', (order: LaunchRequest) => {
  void handleRequest(order).then((outcome) => process.send?.(outcome));
});
// These signals are sent to every process in a terminal or service, so ignore them. The server decides when the
// launcher exits, and the launcher then kills its children.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => undefined);
// The server has exited, for whatever reason.
process.on('disconnect', () => {
  killAll();
  process.exit();
});
