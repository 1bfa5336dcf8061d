/** A real server that receives imports from the real CLI, and whose clock the test can advance. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { loadSettingsWithFlags } from '../../../../cli/command-support.ts';
import { waitFor } from '../../../../core/testing/wait-for.ts';
import { Database } from '../../../../platform/database/database.ts';
import { findRunningPostgres } from '../../../../platform/postgres/embedded-postgres.ts';
import type { AdminCalls } from '../../../../platform/service/admin-calls.ts';
import { withAdmin } from '../../../../server/operator/admin-client.ts';
import type { ItemKind } from '../../../../services/import-export/contract.ts';
import type {
  ItemCounts,
  ReportEntry,
} from '../../../../services/import-export/import/import-report.ts';
import { CLEAN_ENV } from '../../../harness/clean-env.ts';
import { CURRENT_VERSION, type Version } from '../../../upgrade/versions.ts';
import { RestUser, type Json } from '../../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../../harness/server-under-test.ts';
import { writeExport } from './export-files.ts';
import { DAY_MS, type Source } from './source.ts';

/** The output of `parley import --json`. Releases up to 0.6.0 have no `changes`. */
export interface Summary {
  readonly kind: string;
  readonly counts: Readonly<Record<ItemKind, Pick<ItemCounts, 'read' | 'imported' | 'skipped'>>>;
  readonly changes?: Readonly<
    Record<ItemKind, Readonly<Record<'added' | 'unchanged' | 'updated' | 'removed', number>>>
  >;
  readonly leftOut: readonly ReportEntry[];
  readonly complete: boolean;
}

const PASSWORD = 'a long password';
const START_MS_MAX = 120_000;
/** A shard forgets a message ID after 22 ticks of 30 s, each of which needs a write. The sender's record keeps it for a day. */
const TICKS = 24;
const TICK_MS = 31_000;

export class ImportTarget {
  readonly #server = new ServerUnderTest({
    env: { PARLEY_RATE_LIMITS: 'off', PARLEY_SHARDS: '1' },
  });
  readonly #offsetFile = join(this.#server.root, 'clock-offset');
  readonly #users = new Map<string, Promise<RestUser>>();
  #offsetMs = 0;

  get url(): string {
    return this.#server.url;
  }

  get root(): string {
    return this.#server.root;
  }

  get nowMs(): number {
    return Date.now() + this.#offsetMs;
  }

  /** Stops the server first if it is running. */
  async start(
    version: Version = CURRENT_VERSION,
    env: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    await this.#server.stop();
    this.#leap(0);
    this.#server.command = version;
    const NODE_OPTIONS = `${process.env['NODE_OPTIONS'] ?? ''} --import=${import.meta.resolve('./leaping-clock.ts')}`;
    await this.#server.start(
      { NODE_OPTIONS, CLOCK_OFFSET_FILE: this.#offsetFile, ...env },
      START_MS_MAX,
    );
    await this.#stopAutomaticJoins();
  }

  remove(): Promise<void> {
    return this.#server.remove();
  }

  callAdmin<T>(work: (admin: AdminCalls) => Promise<T>): Promise<T> {
    return withAdmin(loadSettingsWithFlags(['--data-dir', this.#server.dataDir]), work);
  }

  /** Writes the export to a folder, and returns a function that imports it with the CLI of the running version. */
  prepareImport(source: Source, slackUrl: string): (...flags: string[]) => Promise<Summary> {
    const folder = join(this.root, randomUUID());
    for (const [path, bytes] of Object.entries(writeExport(source, slackUrl))) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), bytes);
    }
    return async (...flags) => {
      const program = join(this.#server.command[1] ?? '', '../../tools/parley.ts');
      const args = [
        program,
        '--data-dir',
        this.#server.dataDir,
        'import',
        folder,
        '--json',
        ...flags,
      ];
      const options = { env: { ...CLEAN_ENV, PARLEY_SLACK_URL: slackUrl }, maxBuffer: 2 ** 24 };
      const { code, stdout, stderr } = await new Promise<{
        code: unknown;
        stdout: string;
        stderr: string;
      }>((done) => {
        execFile(process.execPath, args, options, (error, out, err) =>
          done({ code: error?.code ?? 0, stdout: out, stderr: err }),
        );
      });
      assert.match(stdout, /"counts"/, `the import of ${source.format} failed: ${stdout}${stderr}`);
      const summary = JSON.parse(stdout) as Summary;
      assert.equal(code, summary.complete ? 0 : 1);
      return summary;
    };
  }

  /** Sends a request as an imported user, and returns the response if it is successful. */
  async call(username: string, method: string, path: string, body?: Json): Promise<Json> {
    const signedIn = this.#users.get(username) ?? this.#signIn(username);
    this.#users.set(username, signedIn);
    const response = await (await signedIn).request(method, `/v1/${path}`, body);
    assert.ok(Number(response['status']) < 300, `${method} ${path}: ${JSON.stringify(response)}`);
    return response;
  }

  async download(username: string, mediaId: string): Promise<Buffer> {
    const { url, plaintextUrl } = await this.call(username, 'GET', `media/${mediaId}`);
    return this.fetchBytes(String(plaintextUrl ?? url));
  }

  async fetchBytes(path: string): Promise<Buffer> {
    const response = await fetch(new URL(path, this.url));
    assert.equal(response.status, 200, path);
    return Buffer.from(await response.arrayBuffer());
  }

  /** Lets more than a day pass. The shard forgets the IDs of all messages, and retention runs within ten seconds. */
  async passTime(): Promise<void> {
    const names = ['clock', 'probe'].map((name) => `${name}-${randomUUID().slice(0, 8)}`);
    const [clock = '', probe = ''] = names;
    for (const name of names) await new RestUser(this.url, name).signUp();
    const send = async (name: string, clientMessageId = randomUUID()): Promise<Json> => {
      const { userId } = await this.call(name, 'GET', 'users/me');
      const body = { message: { text: { body: 'tick' } } };
      return this.call(name, 'POST', `conversations/direct:${String(userId)}/messages`, {
        clientMessageId,
        body,
      });
    };
    const id = randomUUID();
    const { sequence } = await send(probe, id);
    for (let tick = 0; tick < TICKS; tick++) {
      this.#leap(tick === TICKS - 1 ? DAY_MS + TICK_MS : TICK_MS);
      if (tick % 8 === 7) this.#users.clear();
      const dueMs = this.nowMs - TICK_MS / 2;
      const hasTicked = async (): Promise<boolean> => {
        // A token that was issued just before the leap has expired.
        const commit = await send(clock).catch(() => this.#users.clear());
        return Number(commit?.['timeMs']) > dueMs;
      };
      await waitFor(hasTicked, 'the server’s clock to advance');
    }
    assert.notEqual((await send(probe, id))['sequence'], sequence, 'the shard still remembers IDs');
  }

  /**
   * A background job adds new accounts to the default channels. Whether it reaches an account before or after an import
   * creates such a channel depends on timing, and those memberships are not part of any export.
   */
  async #stopAutomaticJoins(): Promise<void> {
    const connection = findRunningPostgres(this.#server.dataDir) ?? assert.fail();
    const target = { ...connection, password: connection.password.reveal() };
    const database = new Database({ target, poolMax: 1 });
    const text = 'alter table users alter column awaits_channels set default false';
    try {
      await database.query({ name: '', text }, []);
    } finally {
      await database.stop();
    }
  }

  #leap(ms: number): void {
    this.#offsetMs += ms;
    writeFileSync(`${this.#offsetFile}.new`, String(this.#offsetMs));
    renameSync(`${this.#offsetFile}.new`, this.#offsetFile);
  }

  async #signIn(username: string): Promise<RestUser> {
    await this.callAdmin((admin) => admin.resetPassword({ user: username, password: PASSWORD }));
    const user = new RestUser(this.url, username);
    const response = await user.request('POST', '/v1/auth/login', { username, password: PASSWORD });
    assert.ok(response['tokens'], JSON.stringify(response));
    return Object.assign(user, { token: (response['tokens'] as Json)['accessToken'] });
  }
}
