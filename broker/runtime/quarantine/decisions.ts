/** Finds quarantine decisions in a log. A decision follows the entry that it names, so a replay must look ahead. */
import { decodeCommand } from '../../../core/commands/command-codec.ts';
import {
  COMMAND_KIND,
  commandKind,
  QUARANTINE_ACTION,
  type QuarantineCommand,
} from '../../../core/commands/command.ts';
import type { Entry } from '../../consensus/message.ts';
import type { RaftShardLog } from '../log/raft-shard-log.ts';

export interface Decision extends QuarantineCommand {
  readonly decisionIndex: number;
  readonly term: number;
}

/** Returns undefined for any other kind of command. */
export function decodeQuarantine(payload: Uint8Array): QuarantineCommand | undefined {
  if (commandKind(payload) !== COMMAND_KIND.quarantine) return undefined;
  const command = decodeCommand(payload);
  return command.kind === COMMAND_KIND.quarantine ? command : undefined;
}

export function listDecisions(entries: readonly Entry[]): Decision[] {
  const decisions: Decision[] = [];
  for (const { kind, payload, index, term } of entries) {
    const command = kind === 'command' ? decodeQuarantine(payload) : undefined;
    if (command?.action === QUARANTINE_ACTION.decide)
      decisions.push({ ...command, decisionIndex: index, term });
  }
  return decisions;
}

/** Returns the committed decision about an entry. While the decision is `pending`, a new leader may still drop it. */
export function findDecision(
  decisions: readonly Decision[],
  index: number,
  log: RaftShardLog,
): Decision | 'pending' | undefined {
  const decision = decisions.find(
    ({ failedIndex, decisionIndex, term }) =>
      failedIndex === index &&
      decisionIndex <= log.status.last &&
      log.getEntry(decisionIndex).term === term,
  );
  return decision !== undefined && decision.decisionIndex > log.committed ? 'pending' : decision;
}
