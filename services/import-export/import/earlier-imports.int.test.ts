/** Runs the importer and the item handler on fake tables. tests/upgrade repeats the main cases with a real release. */
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { encodeId, newRawId } from '../../../core/ids.ts';
import { getCodec } from '../../../proto/codec.ts';
import * as admin from '../../../proto/gen/parley/admin/v1/admin_pb.ts';
import type { AuditQuery } from '../../accounts/audit/contract.ts';
import { deriveImportedUserId } from '../../accounts/identity/users/imported-users.ts';
import { DryRunPort } from './dry-run-port.ts';
import type { ImportPort } from './import-port.ts';
import { ImportReport } from './import-report.ts';
import { storeItems } from './store/imported-items.ts';
import { Importer } from './importer.ts';
import { ItemRecords } from './store/item-records.ts';
import { readHistory } from './read-history.ts';
import { createMemoryArchive } from '../testing/memory-archive.ts';

const SOURCE = 'test';
const LIMITS = {
  ...{ groupMembersMax: 9, mediaFileBytesMax: 1000, mediaUserBytesMax: 1000 },
  ...{ mediaTypes: ['*'], historyMs: 0 },
};
const ITEMS = {
  'history.jsonl': [
    { type: 'person', id: 'ann' },
    { type: 'emoji', person: 'ann', name: 'party', image: 'AAAA' },
    { type: 'user_group', id: 'g', handle: 'team', members: ['ann'] },
    { type: 'user_data', person: 'ann', kind: 'draft', key: 'note', value: 'text' },
  ]
    .map((line) => JSON.stringify(line))
    .join('\n'),
};
const toProfile = (fields: object) => ({
  'import.jsonl': [
    { type: 'version', version: 1 },
    { type: 'user', user: { username: 'ann', ...fields } },
  ]
    .map((line) => JSON.stringify(line))
    .join('\n'),
  'ann.png': 'image',
});
const PROFILE = toProfile({ position: 'Chef', profile_image: 'ann.png' });

describe('an import after earlier ones', () => {
  let records: Map<string, object>;
  let accounts: Map<string, string>;
  let audited: readonly string[];
  let tombstones: number;
  /** The items and profile fields that the latest import wrote. */
  let written: Set<string>;

  beforeEach(() => {
    [records, accounts, audited, tombstones] = [
      new Map<string, object>(),
      new Map<string, string>(),
      [],
      0,
    ];
  });

  const database = {
    query: async ({ name }: { name: string }, [ids = [], contents = []]: Buffer[][]) => {
      if (name === 'import_records_since') return [{ applied_at: new Date() }];
      if (name === 'import_records_find') return [...records.values()];
      for (const [i, identity] of ids.entries())
        records.set(identity.toString('hex'), { identity, content: contents[i] });
      return [];
    },
  };
  const workspace = {
    emoji: { hasImage: async () => undefined, importOne: async () => written.add('emoji') },
    getUserGroups: () => ({ list: async () => [], create: async () => written.add('group') && '' }),
    handleWorkspaceCall: async (method: string) => {
      if (method === 'UserData.Put') written.add('draft');
      const deleted = Array.from({ length: tombstones }, (_, key) => ({ key, value: '' }));
      return { images: [], records: deleted, hasMore: false };
    },
  };
  const audit = { list: async ({ act }: AuditQuery) => audited.filter((each) => each === act) };

  const importItems: ImportPort['importItems'] = async (fields) => {
    const [requests, responses] = [
      getCodec(admin.ImportItemsRequestSchema),
      getCodec(admin.ImportItemsResponseSchema),
    ];
    const deps = {
      database,
      workspace,
      audit,
      records: new ItemRecords(database as never, new Uint8Array(32)),
    };
    const response = await storeItems(deps as never, requests.decode(requests.encode(fields)));
    return responses.decode(responses.encode(response));
  };
  const importPeople: ImportPort['importPeople'] = async ({ people = [] }) => ({
    taken: [],
    accounts: (people as readonly Partial<admin.ImportedPerson>[]).map((person) => {
      const { key = '', username = '', title, pictureMediaId } = person;
      if (title) written.add('title');
      if (pictureMediaId) written.add('photo');
      const userId = accounts.get(key) ?? deriveImportedUserId(SOURCE, key);
      accounts.set(key, userId);
      return { userId, username, made: false, needsPhoto: true };
    }),
  });

  async function runOnce(files: Record<string, string>, overrides: Partial<ImportPort>) {
    written = new Set();
    const archive = createMemoryArchive(files);
    const { history } = await readHistory(archive, undefined, new ImportReport());
    for (const [key, userId] of accounts) history.existingUserIds.set(key, userId);
    const server = {
      admin: { importItems } as ImportPort,
      ...{ existingUserIds: history.existingUserIds },
    };
    await new Importer({
      ...{ archive, history, source: SOURCE, existing: 'same' },
      ...{ pause: async () => undefined, onProgress: () => undefined },
      port: Object.assign(new DryRunPort(LIMITS, server), overrides),
    })
      .run()
      .finally(() => history.spool.close());
    return history.report.entries.filter(({ what }) => what.includes('earlier release'));
  }

  /** Returns what the import wrote, and the number of entries about what it withheld. The dry run must predict them. */
  async function run(files: Record<string, string>): Promise<readonly [string, number]> {
    const predicted = await runOnce(files, {});
    const entries = await runOnce(files, { isDryRun: false, importItems, importPeople });
    assert.deepEqual(predicted, entries);
    return [[...written].sort().join(), entries.length];
  }

  it('completes an interrupted first import, and then restores nothing', async () => {
    const interrupt: ImportPort['importPeople'] = async (request) => {
      await importPeople(request);
      throw new Error('interrupted');
    };
    await assert.rejects(runOnce(ITEMS, { importItems, importPeople: interrupt }), /interrupted/);
    tombstones = 200;
    assert.deepEqual(await run(ITEMS), ['draft,emoji,group', 0]);
    assert.deepEqual(await run(ITEMS), ['', 0]);
  });

  const [people, items] = ['admin.import-people', 'admin.import-items'];
  const deletion = 'admin.delete-user-group';
  for (const [title, acts, count, expected] of [
    ['that sent no items', [people, deletion], 200, ['draft,emoji,group', 0]],
    ['without traces of a deletion', [people, items], 199, ['draft,group', 1]],
    ['with traces of deletions', [people, items, deletion], 200, ['', 3]],
    ['that the audit log no longer covers', [], 0, ['draft', 2]],
  ] as const)
    it(`adds only what nobody can have deleted, after a release’s import ${title}`, async () => {
      accounts.set('ann', deriveImportedUserId(SOURCE, 'ann'));
      [audited, tombstones] = [acts, count];
      assert.deepEqual(await run(ITEMS), expected);
      assert.deepEqual(await run(ITEMS), ['', expected[1]]);
    });

  it('offers each profile field to a merged account once', async () => {
    accounts.set('ann', encodeId('usr', newRawId(1)));
    const incomplete = toProfile({ position: 'Chef', profile_image: 'missing.png' });
    assert.deepEqual(await run(incomplete), ['title', 0]);
    assert.deepEqual(await run(PROFILE), ['photo', 0]);
    assert.deepEqual(await run(PROFILE), ['', 0]);
  });

  it('names a merged account that a release may have filled in', async () => {
    accounts
      .set('ann', encodeId('usr', newRawId(1)))
      .set('bob', deriveImportedUserId(SOURCE, 'bob'));
    const bob = JSON.stringify({ type: 'user', user: { username: 'bob' } });
    const files = { ...PROFILE, 'import.jsonl': `${PROFILE['import.jsonl']}\n${bob}` };
    assert.deepEqual(await run(files), ['', 1]);
  });
});
