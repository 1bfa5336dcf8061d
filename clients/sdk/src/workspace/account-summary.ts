/** After a reconnect, one call shows which of the topics that hints announce have changed. */
import type { Client } from '../client-interface.ts';
import type { MethodRequests, MethodResponses } from '../protocol/methods.ts';
import { callMethod } from '../protocol/server-calls.ts';
import { watchHintsAndConnects } from './hints.ts';

type Topic = keyof MethodRequests['Sync.GetAccountSummary'];
type AccountSummary = MethodResponses['Sync.GetAccountSummary'];

interface SummaryCall {
  readonly topics: Set<Topic>;
  readonly response: Promise<AccountSummary | undefined>;
}

/** The calls that have not been sent yet. */
const nextCalls = new WeakMap<Client, SummaryCall>();

/**
 * Like `watchHints`, but after a reconnect `refresh` receives the server's summary, and can skip the load if its copy
 * matches. Without a summary, it must load the data.
 */
export function watchTopic(
  client: Client,
  topic: Topic,
  refresh: (summary?: AccountSummary) => void,
): () => void {
  let connects = 0;
  let isStopped = false;
  const onConnect = async (): Promise<void> => {
    const connect = ++connects;
    if (connect === 1) return refresh();
    const summary = await fetchSummary(client, topic);
    const isLive = client.connection.get().phase === 'live';
    if (!isStopped && isLive && connect === connects) refresh(summary);
  };
  const stop = watchHintsAndConnects(client, topic, refresh, () => void onConnect());
  return () => {
    isStopped = true;
    stop();
  };
}

/** The watchers of one reconnect share a call. Resolves to undefined if the call fails, or would replace only one call. */
function fetchSummary(client: Client, topic: Topic): Promise<AccountSummary | undefined> {
  const topics = new Set<Topic>();
  const send = (): Promise<AccountSummary | undefined> | undefined => {
    nextCalls.delete(client);
    if (topics.size === 1) return undefined;
    const request = Object.fromEntries([...topics].map((each) => [each, true]));
    return callMethod(client, 'Sync.GetAccountSummary', request).catch(() => undefined);
  };
  const call = nextCalls.get(client) ?? { topics, response: Promise.resolve().then(send) };
  nextCalls.set(client, call);
  call.topics.add(topic);
  return call.response;
}
