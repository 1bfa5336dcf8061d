/** Formats replica state, actions and messages for transcripts. */
import { decodeConfiguration } from '../configuration.ts';
import type { Effects } from '../contract.ts';
import type { Configuration, Entry, Message, SnapshotDescriptor } from '../message.ts';
import type { SimulatedReplica } from './simulated-replica.ts';

/** Formats an entry. For example, `3/2:text` is index 3 in term 2. */
export function formatEntry(entry: Entry): string {
  return `${entry.index}/${entry.term}:${formatEntryContents(entry)}`;
}

export function formatMessage(message: Message): string {
  const head = `${message.from}->${message.to} ${message.kind} term=${message.term}`;
  switch (message.kind) {
    case 'pre-vote':
      return `${head} log=${message.lastIndex}/${message.lastTerm}`;
    case 'vote': {
      const log = `${head} log=${message.lastIndex}/${message.lastTerm}`;
      return message.isTransfer ? `${log} transfer` : log;
    }
    case 'pre-vote-reply':
    case 'vote-reply':
      return `${head} ${message.isGranted ? 'granted' : 'refused'}`;
    case 'append': {
      const after = `after ${message.previousIndex}/${message.previousTerm}`;
      const entries = message.entries.map(formatEntry).join(' ');
      return `${head} ${after} [${entries}] commit=${message.commit}`;
    }
    case 'append-reply':
      return `${head} through ${message.index}`;
    case 'append-rejection':
      return `${head} not after ${message.rejectedIndex}, try ${message.hintIndex}/${message.hintTerm}`;
    case 'heartbeat':
      return `${head} commit=${message.commit} round=${message.round}`;
    case 'heartbeat-reply':
      return `${head} round=${message.round}`;
    case 'snapshot':
      return `${head} ${formatSnapshot(message.snapshot)}`;
    case 'timeout-now':
    case 'stale-term':
      return head;
  }
}

export function formatEffects(id: number, effects: Effects): string[] {
  const { hard, truncateTo, append, installSnapshot, committed, transitions } = effects;
  const lines: string[] = [];
  for (const { role, term, leader, cause, from } of transitions) {
    const origin = from === 0 ? '' : ` from ${from}`;
    lines.push(`becomes ${role} term=${term} leader=${leader}: ${cause}${origin}`);
  }
  effects.sendNow.forEach((message) => void lines.push(`sends ${formatMessage(message)}`));
  if (hard !== undefined)
    lines.push(`writes term=${hard.term} vote=${hard.vote} commit=${hard.commit}`);
  if (truncateTo !== undefined) lines.push(`truncates from ${truncateTo.index + 1}`);
  if (installSnapshot !== undefined) lines.push(`installs ${formatSnapshot(installSnapshot)}`);
  if (append.length > 0) lines.push(`appends ${append.map(formatEntry).join(' ')}`);
  effects.sendAfterPersist.forEach(
    (message) => void lines.push(`then sends ${formatMessage(message)}`),
  );
  if (committed !== undefined) lines.push(`applies ${committed.from}..${committed.to}`);
  for (const { context, index } of effects.reads) lines.push(`reads ${context} at ${index}`);
  for (const context of effects.refusedReads) lines.push(`refuses read ${context}`);
  return lines.map((line) => `${id} ${line}`);
}

export function formatStatus(replica: SimulatedReplica): string {
  if (replica.raft === undefined) return `${replica.id} down`;
  const status = replica.raft.status();
  const { role, term, leader, last, persisted, commit, applied } = status;
  const log = `last=${last} persisted=${persisted} commit=${commit} applied=${applied}`;
  const line = `${status.id} ${role} term=${term} leader=${leader} ${log} ${formatConfiguration(status.configuration)}`;
  const followers = status.followers.map(
    ({ id, state, match, next }) => `\n  ${id} ${state} match=${match} next=${next}`,
  );
  return `${line}${followers.join('')}`;
}

function formatSnapshot({ index, term, configuration }: SnapshotDescriptor): string {
  return `state at ${index}/${term} ${formatConfiguration(configuration)}`;
}

function formatConfiguration({ voters, outgoing, learners }: Configuration): string {
  const joint = outgoing.length === 0 ? '' : `+${outgoing.join(',')}`;
  const listening = learners.length === 0 ? '' : ` learners=${learners.join(',')}`;
  return `voters=${voters.join(',')}${joint}${listening}`;
}

function formatEntryContents(entry: Entry): string {
  if (entry.kind === 'claim') return 'claim';
  if (entry.kind === 'command') return String.fromCharCode(...entry.payload);
  return `(${formatConfiguration(decodeConfiguration(entry.payload)).replace(' ', ';')})`;
}
