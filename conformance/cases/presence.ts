/** Tests for presence updates sent to watchers. */
import type { Case } from '../case.ts';
import type { Connection } from '../connection.ts';
import { two } from './reading.ts';

const ONLINE_MS = 2_000;
const OFFLINE_MS = 62_000;

export const PRESENCE: readonly Case[] = [
  {
    number: 52,
    title: 'client killed -> offline within 62 s; connected -> online within 2 s',
    async run(fixture) {
      fixture.requireLive();
      fixture.requireFeatures('presence');
      const [ann, bob] = await two(fixture.getUsers(2));
      const watcher = await bob.online();
      await watcher.sendText(`direct:${ann.userId}`, 'are you there?');
      await watcher.request({ focus: { users: [ann.userId] } });
      const killed = await ann.online();
      await waitForStatus(watcher, ann.userId, 'online', ONLINE_MS);
      killed.abort();
      await waitForStatus(watcher, ann.userId, 'offline', OFFLINE_MS);
    },
  },
];

/** Fails unless the user's presence changes to this status before the timeout. */
async function waitForStatus(
  watcher: Connection,
  userId: string,
  status: string,
  withinMs: number,
): Promise<void> {
  const before = status === 'online' ? 0 : watcher.frames.length;
  await watcher.waitFor(
    (frame) =>
      watcher.frames.indexOf(frame) >= before &&
      frame.presence?.users.some((user) => user.userId === userId && user.status === status) ===
        true,
    `${userId} is ${status}`,
    withinMs,
  );
}
