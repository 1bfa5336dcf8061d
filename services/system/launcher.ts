/**
 * A small process that spawns the file-processing programs. Spawning copies the parent's page tables, which would take
 * up to 100 ms in the server process and block it from serving requests.
 */
import { killAll, runIsolated, type Program } from './isolated-process.ts';

export interface LaunchRequest {
  readonly id: number;
  readonly program: Program;
}

export interface LaunchResult {
  readonly id: number;
  readonly lines: readonly string[];
  /** Set if the program could not be started or its output could not be read. */
  readonly fault?: string;
}

async function handleRequest({ id, program }: LaunchRequest): Promise<LaunchResult> {
  const lines: string[] = [];
  try {
    for await (const line of runIsolated(program)) lines.push(line);
    return { id, lines };
  } catch (error) {
    return { id, lines, fault: String(error) };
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
