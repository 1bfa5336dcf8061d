import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import { hex } from '../../../core/bytes.ts';
import { ParleyError } from '../../../core/errors.ts';
import { getCodec } from '../../../proto/codec.ts';
import { ListImportedRowsResponseSchema } from '../../../proto/gen/parley/admin/v1/import_rows_pb.ts';
import type { SourceMessage } from '../contract.ts';
import type { ImportPort } from './import-port.ts';
import { Importer, type ImportedUser, type ImporterOptions } from './importer.ts';
import { ImportReport } from './import-report.ts';
import { ParsedHistory } from './read-history.ts';
import { createMemoryArchive, toChunks } from '../testing/memory-archive.ts';

type RowsRequest = Parameters<ImportPort['importRows']>[0];
type Row = NonNullable<RowsRequest['rows']>[number];

/** Stores rows by name, like the real log. */
class FakeServer implements ImportPort {
  readonly rows = new Map<string, Exclude<Row, Uint8Array>>();
  readonly ended: string[] = [];
  readonly parts: number[] = [];
  passing = 0;
  processing = 0;

  readonly importPeople: ImportPort['importPeople'] = async ({ people: users = [], existing }) => {
    const keys = [...users].map((user) => (user instanceof Uint8Array ? '' : (user.key ?? '')));
    const accounts = keys.map((key) => ({
      userId: `usr_${key}`,
      username: key,
      made: true,
      needsPhoto: false,
    }));
    return existing === '' ? { accounts: [], taken: keys } : { accounts, taken: [] };
  };

  readonly importConversation: ImportPort['importConversation'] = async ({ key = '' }) => ({
    conversationId: `cnv_${key}`,
    duplicateName: false,
  });

  readonly listImportedRows: ImportPort['listImportedRows'] = async () =>
    getCodec(ListImportedRowsResponseSchema).fromJson({});

  readonly importRows: ImportPort['importRows'] = async ({ rows = [] }) => {
    assert.ok(rows.length <= 500);
    if (this.passing-- > 0) throw new ParleyError('OVERLOADED', 'busy');
    for (const row of rows) {
      if (row instanceof Uint8Array) continue;
      const name = hex(row.clientMessageId ?? new Uint8Array(0));
      if (!this.rows.has(name)) this.rows.set(name, row);
    }
    return { refused: [], rowSequences: [] };
  };

  readonly importItems: ImportPort['importItems'] = async () => ({
    refused: [],
    userGroupIds: [],
    differing: [],
    knownFacts: [],
    withheld: [],
  });

  readonly importFile: ImportPort['importFile'] = async ({ part = 0, data }) => {
    if (part === 3 && this.processing-- > 0) throw new ParleyError('MEDIA_NOT_READY', 'wait');
    if (part > 0) this.parts.push(data?.length ?? 0);
    return { mediaId: 'med_1', partBytes: 4, missing: part === 0 ? [1, 2, 3] : [] };
  };

  readonly endImport: ImportPort['endImport'] = async ({ conversationId = '' }) => {
    this.ended.push(conversationId);
    return {};
  };
}

describe('an import', () => {
  let history = new ParsedHistory(new ImportReport());
  afterEach(() => {
    history.spool.close();
    history = new ParsedHistory(new ImportReport());
  });

  function addMessage(timeMs: number, more: Partial<SourceMessage> = {}): void {
    history.message('all', {
      ...{ timeUs: timeMs * 1000, id: String(timeMs), sender: 'ann', senderName: '' },
      ...{ text: { body: `at ${timeMs}`, entities: [] }, replyTo: '', editTimeMs: 0 },
      ...{ isPinned: false, reactions: [], files: [], expireAfterMs: 0, where: `line ${timeMs}` },
      ...more,
    });
  }

  function run(
    server: FakeServer,
    fetchLinks?: ImporterOptions['fetchLinks'],
    onFiles?: () => void,
  ): Promise<readonly ImportedUser[]> {
    history.complete();
    return new Importer({
      fetchLinks,
      port: server,
      archive: createMemoryArchive({ 'a.txt': '0123456789' }),
      history,
      source: 'test',
      existing: 'new',
      pause: () => Promise.resolve(),
      onProgress: () => undefined,
    }).run(onFiles);
  }

  it('can upload all files before the first message, and still reports each file once', async () => {
    const server = new FakeServer();
    for (let i = 1; i <= 600; i++) addMessage(i);
    addMessage(601, {
      files: ['missing.txt', 'a.txt'].map((path) => ({ path, name: path, mimeType: '' })),
    });
    const seen: number[][] = [];
    await run(server, undefined, () => void seen.push([server.rows.size, server.parts.length]));
    assert.deepEqual(seen, [[0, 3]]);
    assert.deepEqual(history.report.counts.files, { read: 2, imported: 1, skipped: 1 });
  });

  it('adds the email addresses that a Slack export omits, and keeps the others', async () => {
    history.isSlack = true;
    const user = { displayName: 'Someone', isBot: false, isGone: false };
    history.person({ ...user, key: 'U1', username: 'uma' });
    history.person({ ...user, key: 'U2', username: 'udo', email: 'udo@example.org' });
    const users = await run(new FakeServer(), {
      listEmoji: async () => undefined,
      listEmails: async () => new Map(['U1', 'U2'].map((key) => [key, `${key}@example.org`])),
      download: () => assert.fail('the export has no links'),
    });
    assert.deepEqual(
      users.flatMap(({ email }) => email || []),
      ['U1@example.org', 'udo@example.org'],
    );
  });

  it('keeps the link of a file that cannot be fetched, and reports it without its URL', async () => {
    const files = ['good', 'bad'].map((name) => ({
      ...{ path: name, name, mimeType: 'text/plain' },
      link: { url: `https://x/${name}?t=xoxe-1`, pageUrl: `https://x/page/${name}` },
    }));
    addMessage(1000, { files });
    const server = new FakeServer();
    const open = (): AsyncIterable<Uint8Array> => toChunks(Buffer.from('0123456789'));
    await run(server, {
      listEmoji: async () => undefined,
      download: async ({ url }) =>
        url.includes('good')
          ? { sizeBytes: 10, mimeType: '', open, discard: () => undefined }
          : { kind: 'other', cause: 'status 500' },
    });
    const { report } = history;
    const rows = JSON.stringify([...server.rows.values()]);
    assert.match(rows, /📎 bad.*https:\/\/x\/page\/bad.*med_1/);
    assert.deepEqual(server.parts, [4, 4, 2]);
    assert.deepEqual(report.linked.files, { found: 2, fetched: 1 });
    assert.deepEqual(
      report.entries.filter(({ expected }) => !expected).map(({ what, places }) => [what, places]),
      [['files that were not fetched: status 500 (the links are kept)', ['line 1000: bad']]],
    );
    assert.doesNotMatch(rows, /xoxe/);
  });

  it('is incomplete if a linked photo or emoji cannot be fetched', async () => {
    const url = 'https://x/a.png';
    const photo = { path: 'photo', name: 'photo', mimeType: '', link: { url } };
    const ann = { key: 'ann', username: 'ann', displayName: 'Ann', isBot: false, isGone: false };
    history.person({ ...ann, photo });
    history.emoji({ name: 'ship', url });
    const server = new FakeServer();
    const importPeople: FakeServer['importPeople'] = async (request) => {
      const response = await new FakeServer().importPeople(request);
      return { ...response, accounts: response.accounts.map((a) => ({ ...a, needsPhoto: true })) };
    };
    await run(Object.assign(server, { importPeople }), {
      listEmoji: async () => undefined,
      download: async () => ({ kind: 'deleted', cause: 'gone' }),
    });
    assert.deepEqual(
      history.report.entries.filter(({ expected }) => !expected).map(({ what }) => what),
      ['custom emoji', 'profile photos'].map((what) => `${what} that were not fetched: gone`),
    );
  });

  const getTexts = (server: FakeServer): readonly string[] =>
    [...server.rows.values()].flatMap(({ body }) => {
      const message = body instanceof Uint8Array ? undefined : body?.message;
      const text = message instanceof Uint8Array ? undefined : message?.text;
      return text instanceof Uint8Array ? [] : (text?.body ?? []);
    });

  it('sends messages in the order in which they were written, followed by their changes', async () => {
    addMessage(30);
    addMessage(10, { reactions: [{ emoji: '👍', people: ['ann', 'nobody'] }], isPinned: true });
    addMessage(20, { editTimeMs: 25, replyTo: '10' });
    const server = new FakeServer();
    await run(server);
    const kinds = [...server.rows.values()].map(({ body }) => Object.keys(body ?? {})[0]);
    assert.deepEqual(getTexts(server), ['at 10', 'at 20', 'at 30']);
    assert.deepEqual(kinds.slice(3), ['pin', 'reaction', 'reaction', 'edit']);
    const [first, second] = server.rows.values();
    assert.deepEqual(second?.target, first?.clientMessageId);
    assert.deepEqual(server.ended, ['cnv_all']);
  });

  it('waits out twelve minutes of backpressure', async () => {
    addMessage(1);
    const server = new FakeServer();
    // The backoff grows to five seconds.
    server.passing = 150;
    await run(server);
    assert.deepEqual(getTexts(server), ['at 1']);
  });

  it('waits for a file that a busy server takes minutes to process', async () => {
    addMessage(1, { files: [{ path: 'a.txt', name: 'a.txt', mimeType: '' }] });
    const server = new FakeServer();
    server.processing = 100;
    await run(server);
    assert.deepEqual(history.report.counts.files, { read: 1, imported: 1, skipped: 0 });
  });

  it('splits long texts, uploads files in parts, and imports a duplicate message only once', async () => {
    addMessage(5, { text: { body: 'long words '.repeat(1000), entities: [] } });
    addMessage(5, { text: { body: 'again', entities: [] } });
    addMessage(6, { files: [{ path: 'a.txt', name: 'a.txt', mimeType: '' }] });
    const server = new FakeServer();
    await run(server);
    assert.deepEqual(
      getTexts(server).map(({ length }) => length),
      [7997, 3003, 4],
    );
    assert.deepEqual(server.parts, [4, 4, 2]);
  });

  it('treats undescribed users as active if they are members, and as gone otherwise', () => {
    const unknown = { description: '', creator: '', timeMs: 0, isClosed: false };
    const members = [{ person: 'bob', role: 'member' }] as const;
    history.conversation({ key: 'all', kind: 'group', name: 'all', members, ...unknown });
    addMessage(1);
    history.complete();
    const users = [...history.people.values()].map(({ key, isGone }) => [key, isGone]);
    assert.deepEqual(users, [
      ['bob', false],
      ['ann', true],
    ]);
  });

  it('asks how to treat users whose names are taken before it changes anything', async () => {
    history.person({
      key: 'ann',
      username: 'ann',
      displayName: 'Ann',
      isBot: false,
      isGone: false,
    });
    history.person({ key: 'bot', username: 'bot', displayName: 'Bot', isBot: true, isGone: false });
    const port = new FakeServer();
    const taken = await Importer.findUsernameConflicts(
      { port, source: 'test' },
      history.people.values(),
    );
    assert.deepEqual(taken, ['ann']);
  });
});
