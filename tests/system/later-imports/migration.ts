/** Imports one workspace into a real server repeatedly, and reads the result as its people. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { loadSettingsWithFlags } from '../../../cli/command-support.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { AdminCalls } from '../../../platform/service/admin-calls.ts';
import { withAdmin } from '../../../server/operator/admin-client.ts';
import { narrowAccess } from '../../../services/import-export/import/access/narrow-access.ts';
import { ImportReport } from '../../../services/import-export/import/import-report.ts';
import { Importer } from '../../../services/import-export/import/importer.ts';
import { applyAccountChoices } from '../../../services/import-export/jobs/account-choices.ts';
import {
  readHistory,
  type HistoryKind,
} from '../../../services/import-export/import/read-history.ts';
import { createMemoryArchive } from '../../../services/import-export/testing/memory-archive.ts';
import { RestUser, type Json } from '../../harness/users/rest-user.ts';
import type { ServerUnderTest } from '../../harness/server-under-test.ts';
import { createWorkspace, exportWorkspace, type Workspace } from './workspace.ts';

interface RunOptions {
  readonly unclearAccess?: 'keep' | 'remove';
  readonly enableGuests?: boolean;
  readonly existing?: 'same' | 'new';
  readonly source?: string;
  /** The person whom the admin chooses as themselves. The admin has that person's username. */
  readonly ownKey?: string;
  /** Interrupts the import after this many writes. */
  readonly writesMax?: number;
}

let count = 0;

/** The importer also retries an interruption, which would take half a minute at its own pace. */
function pause(): Promise<void> {
  return sleep(10);
}

export class Migration {
  readonly workspace: Workspace = createWorkspace(`w${++count}`);
  readonly #server: ServerUnderTest;
  readonly #format: HistoryKind;
  /** By user ID. An account belongs to the first person whom an import gave it to. */
  readonly #accounts = new Map<string, { person: string; user: RestUser }>();
  /** The key of each imported conversation, by its ID. */
  readonly #conversations = new Map<string, string>();

  constructor(server: ServerUnderTest, format: HistoryKind) {
    this.#server = server;
    this.#format = format;
  }

  callAdmin<T>(work: (admin: AdminCalls) => Promise<T>): Promise<T> {
    return withAdmin(loadSettingsWithFlags(['--data-dir', this.#server.dataDir]), work);
  }

  /** Imports the workspace (by default with `--existing same`), signs in its new active users, and returns the report's text. */
  async run({
    writesMax = Infinity,
    existing = 'same',
    ...choices
  }: RunOptions = {}): Promise<string> {
    const archive = createMemoryArchive(exportWorkspace(this.#format, this.workspace));
    const { history } = await readHistory(archive, this.#format, new ImportReport());
    history.choose({ missingMessages: 'keep' });
    const source = choices.source ?? `${this.#format} ${this.workspace.prefix}`;
    await this.callAdmin(async (calls) => {
      const admin = this.#watch(calls, writesMax);
      const { ownKey = '' } = choices;
      const operator = history.people.get(ownKey)?.username ?? '';
      applyAccountChoices(admin, history, { existing, ownKey, operator }, []);
      const options = { ...choices, archive, history, source, pause };
      const users = await new Importer({
        ...{ ...options, port: admin, existing, onProgress: () => undefined },
        prepare: () => narrowAccess({ ...options, admin, isMerged: () => existing === 'same' }),
      }).run();
      for (const { userId, username, displayName: person } of users)
        if (
          !this.#accounts.has(userId) &&
          (await calls.getUser({ user: userId })).disableTimeMs === 0
        )
          this.#accounts.set(userId, { person, user: await this.signIn(calls, username) });
    }).finally(() => history.spool.close());
    return history.report.entries.map(({ what, places }) => `${what}: ${places.join()}`).join('\n');
  }

  #watch(admin: AdminCalls, writesMax: number): AdminCalls {
    let writes = 0;
    const write = <T>(call: () => Promise<T>): Promise<T> =>
      writes++ < writesMax ? call() : Promise.reject(new ParleyError('INVARIANT', 'interrupted'));
    return {
      ...admin,
      disableUser: (request) => write(() => admin.disableUser(request)),
      narrowImportedGroup: (request) => write(() => admin.narrowImportedGroup(request)),
      importRows: (request) => write(() => admin.importRows(request)),
      importConversation: async (request) => {
        const response = await write(() => admin.importConversation(request));
        this.#conversations.set(response.conversationId, request.key ?? '');
        return response;
      },
    };
  }

  async signIn(admin: AdminCalls, username: string): Promise<RestUser> {
    const { password } = await admin.resetPassword({ user: username });
    const user = new RestUser(this.#server.url, username);
    const response = await user.request('POST', '/v1/auth/login', { username, password });
    assert.ok(response['tokens'], JSON.stringify(response));
    const { accessToken: token, userId } = response['tokens'] as Json;
    return Object.assign(user, { token, userId });
  }

  getUser(id: string): RestUser {
    return (
      [...this.#accounts.values()].find(({ person }) => person === id)?.user ?? assert.fail(id)
    );
  }

  getPath(chat: string, collection = 'conversations'): string {
    const [id] =
      [...this.#conversations].find(([, key]) => key.endsWith(chat)) ?? assert.fail(chat);
    return `/v1/${collection}/${id}`;
  }

  async call(person: string, method: string, path: string, body?: Json): Promise<Json> {
    const response = await this.getUser(person).request(method, path, body);
    assert.ok(Number(response['status']) < 300, JSON.stringify(response));
    return response;
  }

  async getRole(person: string, chat: string): Promise<unknown> {
    const { members } = await this.call('ann', 'GET', `${this.getPath(chat)}/members`);
    const { userId } = this.getUser(person);
    return (members as Json[]).find((member) => member['userId'] === userId)?.['role'];
  }

  /** Returns the messages that a person can read as a member or in a channel's preview. */
  async read(id: string): Promise<ReadonlySet<string>> {
    const paths = [...this.#conversations.keys()].flatMap((each) => [
      `/v1/conversations/${each}/messages`,
      `/v1/channels/${each}`,
    ]);
    const responses = await Promise.all(
      [...this.#accounts.values()]
        .filter(({ person }) => person === id)
        .flatMap(({ user }) => paths.map((path) => user.request('GET', path))),
    );
    return new Set(JSON.stringify(responses).match(/(?<="body":")(old|new)-\w+/g));
  }
}
