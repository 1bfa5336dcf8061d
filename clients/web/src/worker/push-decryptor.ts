/** Writes the notification for an encrypted message. It includes the MLS library, so it is built as a separate script. */
import { summarizeMessage, type User } from '@parley/sdk';
import { decryptPush } from '@parley/sdk/e2ee';
import { indexedDbStore } from '@parley/sdk/indexeddb';
import { markDirection, prefixSender } from '@parley/sdk/portable/text/text-direction';
import type { DecryptorScope } from './decryption-state.ts';

(globalThis as DecryptorScope).describePush = async (push, { userId, labels }) => {
  const store = indexedDbStore(`parley-${userId}`);
  try {
    await store.open();
    const message = await decryptPush(push, { userId, store });
    if (message === undefined) return undefined;
    const key = [message.senderUserId];
    const [cached] = await store.readCache('users', { from: key, through: key });
    const user = cached?.value as User | undefined;
    const sender = user?.displayName || user?.username || labels.someone;
    const text = summarizeMessage(message.content, {
      ...labels,
      photoCount: (count) => labels.photoCounts[count] ?? labels.photo,
      fileCount: (count) => labels.fileCounts[count] ?? labels.file,
      call: {
        ...labels.call,
        started: (video) => labels.call.started[video ? 1 : 0],
        missed: (video) => labels.call.missed[video ? 1 : 0],
      },
    });
    if (text === '') return undefined;
    // Without a name, a group's message must still not look like a DM.
    return message.group
      ? {
          title: message.group.name || labels.group,
          body: prefixSender(sender, markDirection(text)),
        }
      : { title: sender, body: markDirection(text) };
  } finally {
    await store.close();
  }
};
