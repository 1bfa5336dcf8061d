/** Fills a server for the benchmarks that copy all of its data. Every kind of data grows in proportion to `megabytes`. */
import { randomBytes } from 'node:crypto';
import { call, createUsers } from '../harness/users/accounts.ts';

const USERS_PER_MB = 50;
const FILES_PER_MB = 5;
const FILE_BYTES = 100_000;
const MESSAGES_PER_FILE = 12;
const MESSAGE_BYTES = 6000;
const SENDERS = 8;

/**
 * Stores half of the data as files, and the rest as messages and application users. `serverToken` needs the scope
 * `server`, and the server needs PARLEY_RATE_LIMITS=off. Repeated calls add more data.
 */
export async function fillServer(
  url: string,
  serverToken: string,
  megabytes: number,
): Promise<void> {
  const prefix = `fill${randomBytes(4).toString('hex')}`;
  const post = async (path: string, token: string, body: object): Promise<void> => {
    const response = await call(url, 'POST', path, { token, body });
    const text = JSON.stringify(response.body);
    if (response.status >= 300 || text.includes('"error"'))
      throw new TypeError(`${path} failed: ${text}`);
  };
  const pending = Array.from({ length: megabytes }).keys();
  const senders = await createUsers(url, prefix, SENDERS);
  await Promise.all(
    senders.map(async ({ accessToken, userId }) => {
      const send = (message: object): Promise<void> =>
        post(`/v1/conversations/direct:${userId}/messages`, accessToken, { body: { message } });
      for (const megabyte of pending) {
        const users = Array.from({ length: USERS_PER_MB }, (_, i) => ({
          id: `${prefix}-${megabyte}-${i}`,
          name: `Customer ${i}`,
        }));
        await post('/v1/server/users:batchUpsert', serverToken, { users });
        for (let file = 0; file < FILES_PER_MB; file++) {
          await send({ attachments: [{ mediaId: await uploadFile(url, accessToken) }] });
          for (let i = 0; i < MESSAGES_PER_FILE; i++)
            await send({ text: { body: randomBytes(MESSAGE_BYTES / 2).toString('hex') } });
        }
      }
    }),
  );
}

async function uploadFile(url: string, token: string): Promise<string> {
  const body = new FormData();
  body.set(
    'file',
    new File([randomBytes(FILE_BYTES)], 'data.bin', { type: 'application/octet-stream' }),
  );
  const response = await fetch(new URL('/upload', url), {
    method: 'POST',
    headers: { authorization: `Bearer ${token}` },
    body,
  });
  if (!response.ok) throw new TypeError(`the upload failed: ${await response.text()}`);
  return ((await response.json()) as { media_id: string }).media_id;
}
