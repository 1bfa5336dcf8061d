/** The `channel-directory` scenario: measures how long browsing and searching the directory takes. */
import { randomUUID } from 'node:crypto';
import { type ApiResponse, call, createUsers } from '../../tests/harness/users/accounts.ts';
import type { BenchOptions, Report } from '../options.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

const CREATORS = 20;
const SAMPLES = 200;
const TEAMS = ['design', 'sales', 'support', 'platform', 'finance'];

export async function runChannelDirectory(
  { url }: ServerUnderLoad,
  { channels }: BenchOptions,
): Promise<Report> {
  const [reader, ...creators] = await createUsers(url, 'channels', CREATORS + 1);
  await Promise.all(
    creators.map(async ({ accessToken: token }, first) => {
      for (let i = first; i < channels; i += CREATORS) {
        const name = `${TEAMS[i % TEAMS.length]}-${i}`;
        const body = {
          requestId: randomUUID(),
          name,
          topic: `Plans and questions about project ${i}`,
          channel: true,
        };
        checkStatus(await call(url, 'POST', '/v1/conversations', { body, token }));
      }
    }),
  );
  const measure = async (
    name: string,
    toQuery: (i: number, pageToken: string) => string,
  ): Promise<Report> => {
    const times: number[] = [];
    for (let i = 0, pageToken = ''; i < SAMPLES; i++) {
      const startMs = performance.now();
      const response = await call(url, 'GET', `/v1/channels?${toQuery(i, pageToken)}`, {
        token: reader?.accessToken ?? '',
      });
      times.push(Math.round((performance.now() - startMs) * 10) / 10);
      checkStatus(response);
      if (response.body['channels'] === undefined) throw new TypeError(`${name} found no channels`);
      pageToken = (response.body['nextPageToken'] as string | undefined) ?? '';
    }
    times.sort((a, b) => a - b);
    return {
      [`${name}P50Ms`]: times[SAMPLES / 2] ?? 0,
      [`${name}P99Ms`]: times[SAMPLES * 0.99] ?? 0,
    };
  };
  return {
    channels,
    ...(await measure('browse', (_, pageToken) => `pageToken=${pageToken}`)),
    ...(await measure('nameSearch', (i) => `query=${TEAMS[(i % channels) % TEAMS.length]}`)),
    ...(await measure('topicSearch', (i) => `query=project%20${i % channels}`)),
  };
}

function checkStatus({ status, body }: ApiResponse): void {
  if (status >= 300) throw new TypeError(`a request failed: ${status} ${JSON.stringify(body)}`);
}
