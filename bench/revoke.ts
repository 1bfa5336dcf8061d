/** `runRevoke`: measures how long a connection stays open after its session is signed out. */
import { call, createUsers } from './accounts.ts';
import { round } from './fleet.ts';
import { LoadClient } from './load-client.ts';
import type { Report } from './options.ts';
import type { ServerUnderLoad } from './server-process.ts';

const SESSIONS = 20;
const SESSION_REVOKED = 4502;

export async function runRevoke(server: ServerUnderLoad): Promise<Report> {
  const times: number[] = [];
  for (const [turn, account] of (await createUsers(server.url, 'revoked', SESSIONS)).entries()) {
    let closed = (_code: number): void => undefined;
    const closeCode = new Promise<number>((done) => (closed = done));
    const client = new LoadClient({ onRow: () => undefined, closed });
    await client.connect(server, account, { marks: false, turn });
    const beganMs = performance.now();
    const token = account.accessToken;
    const { status } = await call(server.url, 'DELETE', '/v1/auth/sessions/current', { token });
    if (status !== 204) throw new Error(`signing out failed with HTTP status ${status}`);
    const code = await closeCode;
    if (code !== SESSION_REVOKED) throw new Error(`the connection closed with code ${code}`);
    times.push(performance.now() - beganMs);
  }
  times.sort((a, b) => a - b);
  return {
    closedMsP50: round(times[SESSIONS / 2] ?? Number.NaN),
    closedMsMax: round(times.at(-1) ?? Number.NaN),
  };
}
