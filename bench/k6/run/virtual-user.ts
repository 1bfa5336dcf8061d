/** Runs one k6 virtual user's share of the senders and receivers, and then counts the messages that did not arrive. */
import exec from 'k6/execution';
import type { Client, Driver, RunContext } from '../client/driver.ts';
import { Inbox } from '../client/inbox.ts';
import { Session } from '../client/session.ts';
import { TIMEOUT_MS } from './environment.ts';
import { reportProblem } from './failures.ts';
import { increment } from './metrics.ts';
import { countMessages, countVirtualUsers } from './plan.ts';
import { startSender, type Sender } from './sender.ts';
import { sleep } from './sleep.ts';

interface Participants {
  readonly clients: { readonly client: Client; readonly session: Session }[];
  readonly senders: Sender[];
  readonly receivers: { readonly inbox: Inbox; readonly countMissing: () => number }[];
}

const TICK_MS = 100;

export async function runVirtualUser(context: RunContext, driver: Driver): Promise<void> {
  const participants = startParticipants(context, driver);
  try {
    await waitForDelivery(context, participants);
    for (const { countMissing } of participants.receivers) increment('lost', countMissing());
    increment('completed');
  } catch (error) {
    reportProblem((error as Error).message);
    throw error;
  } finally {
    for (const { client } of participants.clients) client.close?.();
  }
}

async function waitForDelivery(context: RunContext, participants: Participants): Promise<void> {
  const { clients, senders, receivers } = participants;
  const tickUntil = async (isDone: () => boolean): Promise<void> => {
    do {
      for (const { client, session } of clients) {
        session.refreshIfDue();
        client.tick?.();
      }
      for (const { outbox } of senders) outbox.tick();
      for (const { inbox } of receivers) inbox.tick();
      await sleep(TICK_MS);
    } while (!isDone() || clients.some(({ client }) => client.isConnecting));
  };
  const { plan, fixture } = context;
  // A ramp ends early if it saturates the server.
  const endMs = plan.ramp ? 0 : fixture.startMs + plan.seconds * 1000;
  await tickUntil(() => Date.now() >= endMs && senders.every((sender) => sender.isDone()));
  for (const { client } of clients) client.finish?.();
  const sentMs = Date.now();
  await tickUntil(() =>
    receivers.every(
      ({ inbox, countMissing }) =>
        countMissing() === 0 || Date.now() - Math.max(sentMs, inbox.progressMs) > TIMEOUT_MS,
    ),
  );
}

/** Receivers are distributed round-robin. A sender runs in the same virtual user as its first receiver. */
function startParticipants(context: RunContext, driver: Driver): Participants {
  const { plan, fixture, recorder } = context;
  const participants: Participants = { clients: [], senders: [], receivers: [] };
  const virtualUsers = countVirtualUsers(plan);
  const isLocal = (position: number): boolean => position % virtualUsers === exec.vu.idInTest - 1;
  const onDelivery = (dueMs: number): void => {
    recorder.recordDelivery();
    if (plan.deliveryP99Ms !== undefined) recorder.recordLatency('end_to_end_ms', dueMs);
  };
  fixture.conversations.forEach(({ start, sender: author, receivers }, index) => {
    const sender = isLocal(index) ? startSender(context, start.conversationId, index) : undefined;
    if (sender !== undefined) {
      const session = new Session(author, plan);
      const client = driver({ ...context, session, outbox: sender.outbox });
      participants.senders.push(sender);
      participants.clients.push({ session, client });
    }
    for (const account of receivers.filter((_, i) => isLocal(index + i))) {
      const session = new Session(account, plan);
      const inbox = new Inbox({ start, session, onDelivery });
      // A group's sender may run in another virtual user, but it either sends the whole schedule or fails the run.
      const countMissing = (): number =>
        inbox.countMissing(
          sender?.outbox.acked ?? Math.ceil((countMessages(plan) - index) / plan.conversations),
        );
      participants.receivers.push({ inbox, countMissing });
      participants.clients.push({ session, client: driver({ ...context, session, inbox }) });
    }
  });
  return participants;
}
