/**
 * `npm run conformance -- --url http://…` tests a running server using only its public protocol. The exit code is 0 if
 * nothing failed, and 1 if something failed or the server could not be tested.
 */
import { Command } from 'commander';
import { createTransports } from './transports/all.ts';
import type { ClientTransport, Json } from './transports/transport.ts';
import { fetchJson } from './transports/http-json.ts';
import { ALL_CASES } from './cases/all.ts';
import { runCases } from './runner.ts';
import { AccountPool } from './account-pool.ts';
import { formatMatrix, buildReport } from './report.ts';

interface Options {
  readonly url: string;
  readonly websocketUrl?: string;
  readonly also?: string;
  readonly invite: string;
  readonly account: readonly string[];
  readonly cases?: readonly string[];
  readonly transport: string;
  readonly json: boolean;
}

const command = new Command('conformance')
  .description('Test a running server against the public protocol on every transport')
  .requiredOption('--url <url>', 'the public URL of the server, such as http://127.0.0.1:8080')
  .option('--websocket-url <url>', 'the WebSocket URL, if it differs from the one in GET /v1/meta')
  .option('--also <url>', 'another node of the same cluster, if GET /v1/gateways lists none')
  .option('--invite <code>', 'a sign-up code, if the server requires one', '')
  .option(
    '--account <name:password...>',
    'existing accounts, if sign-up is disabled; twelve are enough for every case',
    [],
  )
  .option('--cases <numbers...>', 'run only these cases')
  .option('--transport <text>', 'run only the transports whose names contain this text', '')
  .option('--json', 'print the results as JSON', false);

async function run(options: Options): Promise<boolean> {
  const { url, invite, account, json } = options;
  const meta = await fetchMeta(url);
  const webSocketUrl = options.websocketUrl ?? String(meta['webSocketUrl']);
  const transports = createTransports(url, webSocketUrl);
  const selected = selectTransports(transports, options.transport);
  const also = options.also ?? (await findOtherNode(url));
  const elsewhere =
    also === undefined
      ? []
      : createTransports(also, String((await fetchMeta(also))['webSocketUrl']));
  const users = new AccountPool({ url, inviteCode: invite, accounts: account });
  const wanted = options.cases;
  const cases = ALL_CASES.filter(({ number }) => wanted?.includes(String(number)) ?? true);
  // Report a sign-in failure once instead of in every case.
  users.release(await users.acquire(1));
  const results = await runCases(
    { url, meta, people: users, transports, elsewhere },
    cases,
    selected,
  );
  for (const transport of [...transports, ...elsewhere]) transport.close?.();
  const names = selected.map(({ name }) => name);
  const report = buildReport(url, names, results);
  process.stdout.write(json ? `${JSON.stringify(report)}\n` : formatMatrix(report));
  return report.counts.failed === 0 && report.counts.passed > 0;
}

function selectTransports(
  all: readonly ClientTransport[],
  text: string,
): readonly ClientTransport[] {
  const selected = all.filter(({ name }) => name.toLowerCase().includes(text.toLowerCase()));
  if (selected.length > 0) return selected;
  const names = all.map(({ name }) => name).join('; ');
  throw new Error(`no transport has "${text}" in its name. The transports are: ${names}`);
}

async function fetchMeta(url: string): Promise<Json> {
  const { status, body } = await fetchJson(url, { line: 'GET /v1/meta' });
  if (status !== 200) throw new Error(`GET /v1/meta returned ${status}`);
  return body;
}

/** Finds another node that is reachable from this machine. */
async function findOtherNode(url: string): Promise<string | undefined> {
  const { status, body } = await fetchJson(url, { line: 'GET /v1/gateways' });
  const named = status === 200 ? (body as unknown as readonly { readonly url: string }[]) : [];
  // A single-node server may be reachable under several names.
  if (named.length < 2) return undefined;
  for (const other of named) {
    if (new URL(other.url).origin === new URL(url).origin) continue;
    const isThere = await fetchMeta(other.url).catch(() => undefined);
    if (isThere !== undefined) return other.url;
  }
  return undefined;
}

try {
  const isGood = await run(command.parse().opts<Options>());
  process.exit(isGood ? 0 : 1);
} catch (error) {
  const { message, cause } = error as Error;
  const why = cause instanceof Error ? `: ${cause.message}` : '';
  process.stderr.write(`Cannot test the server: ${message}${why}\n`);
  process.exit(1);
}
