/** The `upsert-users` scenario: measures the batch calls that an application uses to import and manage its users. */
import { call } from '../../tests/harness/users/accounts.ts';
import type { BenchOptions, Report } from '../options.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

const BATCH_ITEMS = 1000;

export async function runUpsertUsers(
  server: ServerUnderLoad,
  { accounts }: BenchOptions,
): Promise<Report> {
  const command = ['token', 'create', '--name', 'bench', '--scope', 'server'];
  const { text: token } = await server.runJsonCommand<{ readonly text: string }>(command);
  /** Sends one batch at a time and returns the total duration in seconds. */
  const measure = async (
    route: string,
    count: number,
    toBody: (ids: string[]) => object,
  ): Promise<number> => {
    const startMs = performance.now();
    for (let first = 0; first < count; first += BATCH_ITEMS) {
      const length = Math.min(BATCH_ITEMS, count - first);
      const body = toBody(Array.from({ length }, (_, i) => `customer${first + i}@example.org`));
      const response = await call(server.url, 'POST', `/v1/server/${route}`, { body, token });
      const { results = [] } = response.body as { results?: { error?: object }[] };
      const failure = results.length === length ? results.find(({ error }) => error) : response;
      if (failure) throw new TypeError(`${route} failed: ${JSON.stringify(failure)}`);
    }
    const seconds = Math.round((performance.now() - startMs) / 100) / 10;
    process.stderr.write(`${route}: ${count} users in ${seconds} s\n`);
    return seconds;
  };
  const upsert = (plan: string): Promise<number> =>
    measure('users:batchUpsert', accounts, (ids) => ({
      users: ids.map((id, i) => ({
        id,
        name: `Customer ${i}`,
        avatarUrl: `https://example.org/avatars/${i}.png`,
        custom: { plan },
      })),
    }));
  const oneBatch = Math.min(BATCH_ITEMS, accounts);
  return {
    accounts,
    createSeconds: await upsert('free'),
    unchangedSeconds: await upsert('free'),
    updateSeconds: await upsert('paid'),
    issueBatchSeconds: await measure('tokens:batchIssue', oneBatch, (ids) => ({
      requests: ids.map((user) => ({ user })),
    })),
    deleteBatchSeconds: await measure('users:batchDelete', oneBatch, (users) => ({ users })),
  };
}
