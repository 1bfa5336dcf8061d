import { type Client, listChannels } from '@parley/sdk';

const PAGE_SIZE = 100;
const PAGES_MAX = 10;

/** Returns the IDs of the default channels on the first page of the directory that has any. */
export async function findDefaultChannels(client: Client): Promise<string[]> {
  if (!client.features.get()?.has('channels') || client.me.get().kind === 'guest') return [];
  let pageToken = '';
  for (let page = 0; page < PAGES_MAX; page++) {
    const { channels, nextPageToken } = await listChannels(client, {
      pageSize: PAGE_SIZE,
      pageToken,
    });
    const ids = channels.filter(({ isDefault }) => isDefault).map((each) => each.conversationId);
    if (ids.length > 0 || !nextPageToken) return ids;
    pageToken = nextPageToken;
  }
  return [];
}
