/** Collects what users see at the end of a simulation run, so that it can be checked against the logs. */
import { encodeId } from '../../core/ids.ts';
import type { ExpectedConversation } from './final-log.ts';
import { asList, asObject, type Json } from './wire.ts';
import type { Simulation } from './simulation.ts';

/** A conversation as one of its members sees it at the end of the run. */
export interface ListedConversation {
  readonly userId: string;
  readonly log: ExpectedConversation;
  readonly view: Json;
  readonly messages: readonly Json[];
}

const LIST_MAX = 200;

/** Returns each user's active memberships according to the account logs, keyed by user ID. */
export async function readDirectories(simulation: Simulation): Promise<Map<string, Set<string>>> {
  const found = new Map<string, Set<string>>();
  if (!simulation.cluster.isUp) return found;
  await simulation.advanceUntilDone(async () => {
    for (const { user, userId } of simulation.users) {
      const open =
        (await simulation.cluster.read(user, (reads) => reads.loadDirectory(user)))?.open() ??
        new Uint8Array(0);
      const ids = new Set<string>();
      for (let at = 0; at < open.length; at += 16)
        ids.add(encodeId('cnv', open.subarray(at, at + 16)));
      found.set(userId, ids);
    }
  });
  return found;
}

/** Lists every user's conversations from scratch. */
export async function listConversations(
  simulation: Simulation,
  logs: readonly ExpectedConversation[],
): Promise<ListedConversation[]> {
  const found: ListedConversation[] = [];
  let waiting = 0;
  for (const account of simulation.users) {
    const device = simulation.devices.find(({ userId }) => userId === account.userId);
    for (const log of logs) {
      if (device === undefined || log.members.get(account.userId)?.isMember !== true) continue;
      waiting += 2;
      const entry = { userId: account.userId, log, view: {} as Json, messages: [] as Json[] };
      found.push(entry);
      device.call('Conversations.Get', { conversationId: log.id }, (answer, reason) => {
        waiting--;
        if (answer === undefined) simulation.reportViolation(`${log.id} was not shown: ${reason}`);
        entry.view = asObject(answer);
      });
      device.call('Messages.List', { conversationId: log.id, limit: LIST_MAX }, (answer) => {
        waiting--;
        entry.messages = [...asList(asObject(answer)['messages'])];
      });
    }
  }
  await simulation.time.runUntil(simulation.time.nowMs + 120_000, () => waiting === 0);
  if (waiting > 0) simulation.reportViolation(`${waiting} last questions were not answered`);
  return found;
}
