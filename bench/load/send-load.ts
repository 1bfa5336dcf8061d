/** Helpers for generating load, shared by several scenarios. */
import { setTimeout } from 'node:timers/promises';
import type { Account } from '../../tests/harness/users/accounts.ts';
import type { SendLoad } from './load.ts';
import type { BenchOptions } from '../options.ts';
import type { ServerUnderLoad } from './server-process.ts';

/** The time needed to flush every shard once (PARLEY_FLUSH_INTERVAL_MS), plus a margin. */
export const FLUSH_ROUND_SECONDS = 17;

/** Waits until all sent messages have been flushed. */
export async function waitForFlush(): Promise<void> {
  await setTimeout(FLUSH_ROUND_SECONDS * 1000);
}

/** Returns the conversation ID to use when sending a direct message to this user. */
export const toDirectTarget = (account: Account | undefined): string =>
  `direct:${account?.userId ?? ''}`;

/** Returns the settings common to all send loads. */
export function buildSendLoad(
  options: BenchOptions,
  server: Pick<ServerUnderLoad, 'url' | 'webSocketUrls'>,
): Omit<SendLoad, 'users' | 'senders'> {
  return {
    is: 'send',
    url: server.url,
    webSocketUrls: server.webSocketUrls,
    window: options.window,
    ratePerSecond: 0,
    bodyBytes: options.bytes,
    marks: options.marks,
    transport: options.transport,
    focus: [],
    sendsMax: 0,
    deliveriesPerSend: 0,
  };
}
