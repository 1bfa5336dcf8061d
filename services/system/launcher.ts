/**
 * A small process that spawns the file-processing programs. Spawning copies the parent's page tables. For the server
 * process that takes up to 100 ms, during which it cannot serve requests.
 */
import { endAll, linesOf, type Program } from './own-process.ts';

export interface Order {
  readonly id: number;
  readonly program: Program;
}

export interface Outcome {
  readonly id: number;
  readonly lines: readonly string[];
  /** Set if the program could not be started or its output could not be read. */
  readonly fault?: string;
}

async function outcomeOf({ id, program }: Order): Promise<Outcome> {
  const lines: string[] = [];
  try {
    for await (const line of linesOf(program)) lines.push(line);
    return { id, lines };
  } catch (error) {
    return { id, lines, fault: String(error) };
  }
}

process.on('message', (order: Order) => {
  void outcomeOf(order).then((outcome) => process.send?.(outcome));
});
// These signals are sent to all processes of a terminal or service. The server decides when the launcher exits, and the
// launcher then kills its children.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => undefined);
// The server has exited, for whatever reason.
process.on('disconnect', () => {
  endAll();
  process.exit();
});
