// @gate
/** Tests message search on a real server: the index follows the log, and the log is authoritative. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { after, before, describe, it } from 'mocha';
import { encodeUuid } from '../../../core/ids.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { Database } from '../../../platform/database/database.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import { migrate } from '../../../platform/database/migrate.ts';
import { IndexUpgrade } from '../../../services/upgrades/index-upgrade.ts';
import { LegacyIndex } from '../../../services/indexes/search/legacy-index.ts';
import {
  PartBuilder,
  type ConversationState,
} from '../../../services/indexes/search/part-builder.ts';
import { MIGRATIONS, SCHEMA } from '../../../services/indexes/search/search-schema.ts';
import { SearchTables } from '../../../services/indexes/search/search-tables.ts';
import { TokenHashes } from '../../../services/indexes/search/token-hashes.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import { IdentityFixture } from '../accounts/identity-fixture.ts';
import { searchIndexed } from './search-indexing.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { PARLEY } from '../../harness/cli.ts';

interface SignInResponse {
  readonly user_id: string;
  readonly access_token: string;
}

interface SearchResult {
  readonly conversation_id: string;
  readonly sequence: number;
  readonly content: string;
}

describe('searching messages', () => {
  const server = new ServerUnderTest({ program: [PARLEY, 'start'] });
  let [ann, bob]: SignInResponse[] = [];
  before(async () => {
    await server.start();
    [ann, bob] = await Promise.all(['ann', 'bob'].map((username) => signUp(username)));
  });
  after(() => server.remove());

  async function call<T>(line: string, who?: SignInResponse, body?: object): Promise<T> {
    const [method = '', path = ''] = line.split(' ');
    const answer = await fetch(server.url + path, {
      method,
      headers: {
        'content-type': 'application/json',
        ...(who && { authorization: `Bearer ${who.access_token}` }),
      },
      ...(body && { body: JSON.stringify(body) }),
    });
    const text = await answer.text();
    assert.ok(answer.ok, `${line}: ${text}`);
    return (text === '' ? {} : JSON.parse(text)) as T;
  }

  function signUp(username: string): Promise<SignInResponse> {
    return call('POST /signup', undefined, { username, password: 'correct horse' });
  }

  async function found(query: string, who = ann): Promise<readonly string[]> {
    const path = `GET /search-messages?limit=100&q=${encodeURIComponent(query)}`;
    const { results } = await call<{ results: readonly SearchResult[] }>(path, who);
    return results.map(({ content }) => content);
  }

  const isFound = (query: string, count: number, who = ann): Promise<boolean> =>
    waitFor(
      async () => (await searchIndexed([server], () => found(query, who))).length === count,
      `${count} × ${query}`,
    );

  function parley(...args: readonly string[]): string {
    const env = { ...CLEAN_ENV, ...server.settings };
    return execFileSync(process.execPath, [PARLEY, ...args], { env, encoding: 'utf8' });
  }

  it('R102: finds a new message promptly for both participants, and for no one else', async () => {
    const receiver_id = bob?.user_id;
    for (let n = 0; n < 90; n++)
      await call('POST /messages', ann, { receiver_id, content: `Straßenfest number ${n}` });
    await isFound('strassenfest', 90);
    assert.equal((await found('STRASSENFEST 41', bob)).length, 1);
    assert.deepEqual(await found('strassenfest', await signUp('eve')), []);
  });

  it('reflects edits and deletions immediately, and finds new words soon after', async () => {
    const path = `/search-messages?q=${encodeURIComponent('number 7')}`;
    const { results } = await call<{ results: readonly SearchResult[] }>(`GET ${path}`, ann);
    const first = results.find(({ content }) => content.endsWith(' 7'));
    const place = `/v1/conversations/${first?.conversation_id}/messages/${first?.sequence}`;
    const message = { text: { body: 'a carnival' } };
    await call(`PATCH ${place}`, ann, { message });
    assert.ok(!(await found('number 7')).includes('Straßenfest number 7'));
    await isFound('carnival', 1);
    await call(`DELETE ${place}`, ann);
    assert.deepEqual(await found('carnival'), []);
  });

  it('keeps the first edit if a second one requires an unedited message', async () => {
    const path = `/v1/conversations/direct:${ann?.user_id}/messages`;
    const post = (body: object) =>
      call<{ sequence: number }>(`POST ${path}`, bob, {
        clientMessageId: crypto.randomUUID(),
        body,
      });
    const { sequence } = await post({ message: { text: { body: 'draft' } } });
    const edit = (body: string) =>
      post({ edit: { target: { sequence }, message: { text: { body } }, ifUnedited: true } });
    await edit('regatta');
    await assert.rejects(edit('draft'), /EDIT_WINDOW_PASSED/);
    await isFound('regatta', 1);
  });

  it('finds compounds, particles, plurals, phrases and terms with symbols', async () => {
    const cases = [
      ['maschinen', 'Die Spülmaschine läuft'],
      ['كتاب', 'قرأت الكتاب'],
      ['책', '책을 읽다'],
      ['C++', 'written in C++'],
      ['10.0.0.1', 'ping 10.0.0.1'],
      ['"red car"', 'a red car'],
    ] as const;
    const texts = [
      'written in C',
      'ping 10.0.0.15',
      'the car is red',
      ...cases.map(([, text]) => text),
    ];
    for (const content of texts)
      await call('POST /messages', ann, { receiver_id: bob?.user_id, content });
    await isFound('"red car"', 1);
    for (const [query, text] of cases) assert.deepEqual(await found(query), [text]);
  });

  it('finds nothing from a group that the user has left', async () => {
    const group = { group_name: 'Crew', member_ids: [bob?.user_id] };
    const { group_id } = await call<{ group_id: string }>('POST /create-group', ann, group);
    await call('POST /messages', ann, { group_id, content: 'a secret lighthouse' });
    await isFound('lighthouse', 1, bob);
    await call('POST /remove-member', ann, { group_id, user_id: bob?.user_id });
    assert.deepEqual(await found('lighthouse', bob), []);
    assert.equal((await found('lighthouse')).length, 1);
  });

  it('finds a message that one user deleted for themselves only for the other user', async () => {
    const receiver_id = bob?.user_id;
    for (const content of ['a marmalade recipe', 'more marmalade'])
      await call('POST /messages', ann, { receiver_id, content });
    await isFound('marmalade', 2, bob);
    const path = 'GET /search-messages?q=recipe';
    const { results } = await call<{ results: readonly SearchResult[] }>(path, bob);
    const [{ conversation_id, sequence } = { conversation_id: '', sequence: 0 }] = results;
    const mine = `PATCH /v1/conversations/${conversation_id}/me`;
    await call(mine, bob, { hide: [sequence] });
    assert.deepEqual(await found('marmalade', bob), ['more marmalade']);
    await call(mine, bob, { me: { clearedThrough: sequence + 1 } });
    assert.deepEqual(await found('marmalade', bob), []);
    assert.equal((await found('marmalade')).length, 2);
  });

  it('resumes indexing after a kill, and rebuilds the index on command', async () => {
    await server.kill();
    await server.start();
    await call('POST /messages', ann, { receiver_id: bob?.user_id, content: 'after the kill' });
    await isFound('kill', 1);
    assert.match(parley('search', 'status'), /^Search index: up to date, [\d.]+ (bytes|[KM]B)/);
    parley('search', 'rebuild');
    await waitFor(() => parley('search', 'status').includes('up to date'), 'the rebuild');
    await isFound('strassenfest', 89);
  });

  it('stops and restarts the service when an operator switches the feature', async () => {
    parley('settings', 'set', 'features-off', 'search');
    assert.throws(() => parley('search', 'status'), /has no search index/);
    await call('POST /messages', ann, { receiver_id: bob?.user_id, content: 'meanwhile' });
    parley('settings', 'unset', 'features-off');
    await isFound('meanwhile', 1);
    assert.equal(await server.stop(), 0);
    assert.doesNotMatch(server.log, /failed to stop/);
    assert.throws(() => parley('search', 'status'), /has no search index/);
  });
});

describe('the upgrade of the legacy index', () => {
  const conversation = new Uint8Array(16).fill(5);
  const hashes = new TokenHashes(new Uint8Array(32));
  const bench = new IdentityFixture();
  const time = new VirtualTime();
  /** The first 400 of these messages are in the legacy index. */
  const messages = Array.from({ length: 401 }, (_, i) => {
    const text = { body: 'Spülmaschine' };
    const content = { message: { text, attachments: [], fallback: '' } };
    return { sequence: i + 1, timeMs: i + 1, senderUserId: 'usr_a', deleted: false, content };
  });
  const builder = new PartBuilder(
    {
      readState: (_, { through }) => {
        // Every read uses up the upgrade's time slice, so the test can observe each step.
        time.skip(1_000);
        const last = Math.min(through + 200, messages.length);
        const page = { messages: messages.slice(through, last), through: last, first: 1 };
        return Promise.resolve({
          ...page,
          hasMore: last < messages.length,
        } as unknown as ConversationState);
      },
    },
    hashes,
  );
  let target: DatabaseTarget;
  let tables: SearchTables;
  let database: Database;
  let legacy: LegacyIndex;
  let upgrade: IndexUpgrade;
  let heldShards: number[] = [];
  const rests: number[] = [];

  before(async () => {
    await bench.start();
    target = await bench.createDatabase();
    database = new Database({ target, poolMax: 1 });
    await migrate(database, MIGRATIONS.slice(0, 2), undefined, SCHEMA);
    const id = `'${encodeUuid(conversation)}'::uuid`;
    const stems = (...texts: string[]): string =>
      `'{${texts.map((text) => hashes.hash(text)).join()}}'`;
    await bench.query(
      target,
      `insert into parley_search.conversations values (${id}, 1, 400, 400);
       insert into parley_search.parts select ${id}, n / 64, min(n), max(n), to_timestamp(min(n) / 1000.0),
         to_timestamp(max(n) / 1000.0), ${stems('sp', 'spu', 'spulm')}, ${stems('spulmas', 'spulmasch')}
       from generate_series(1, 400) n group by n / 64`,
    );
    tables = new SearchTables(database);
    await migrate(database, MIGRATIONS, undefined, SCHEMA);
    legacy = new LegacyIndex(database, hashes);
    upgrade = new IndexUpgrade({
      ...{ tables, legacy, builder, shards: 16, clock: time },
      getOwnedShards: () => heldShards,
      throttle: (workedMs) => {
        rests.push(workedMs);
        return Promise.resolve();
      },
    });
  });
  after(async () => {
    await database.stop();
    await bench.stop();
  });

  /**
   * Pages through the index and counts the rows in the parts that it returns. A row that appears in two parts is
   * counted twice.
   */
  async function rowsFound(query: string): Promise<number> {
    const scope = { conversations: conversation, fromTimeMs: 0, untilTimeMs: 0, limit: 3 };
    let [rows, page] = [
      0,
      await legacy.findInBoth(tables, query, [], { ...scope, before: undefined }),
    ];
    while (page.length > 0) {
      for (const { first, last } of page) rows += last - first + 1;
      // The time of row n is n milliseconds.
      const sequence = page.at(-1)?.first ?? 0;
      const position = { timeMs: sequence, conversation, sequence };
      page = await legacy.findInBoth(tables, query, [], { ...scope, before: position });
    }
    return rows;
  }

  async function advance(): Promise<boolean> {
    time.skip(60_000);
    return upgrade.advance();
  }

  const step = {
    through: [{ conversation, epoch: 1, through: 401, changesThrough: 401, fragments: 1 }],
  };
  const countLegacyParts = async (): Promise<number> =>
    (await bench.query(target, 'select from parley_search.parts')).length;

  it('finds every row once at every step, and frees the legacy index after the last step', async () => {
    const counts = async (): Promise<number[]> => [
      await rowsFound('Spülmaschine'),
      await rowsFound('maschine'),
    ];
    assert.deepEqual(await counts(), [400, 0]);
    assert.equal(await rowsFound('Spülmittel'), 0);

    // Before the backfill starts, a new message arrives and an edit causes block 4 to be rebuilt.
    const edited = { conversation, block: 4 };
    const parts = [
      ...builder.build(
        conversation,
        messages.slice(400) as unknown as ConversationState['messages'],
      ),
      ...(await builder.rebuild(edited, 5 * 64 - 1)).parts,
    ];
    await tables.put({ ...step, parts, stale: [edited], continued: [conversation] });
    assert.deepEqual(await counts(), [401, 65]);

    heldShards = [4];
    assert.equal(await advance(), false, 'another worker has the shard');
    heldShards = [5];
    for (const backfilled of [256, 384, 401]) {
      assert.equal(await tables.countBackfillShards(16), 1);
      assert.equal(await advance(), true);
      assert.equal(await countLegacyParts(), 7);
      assert.deepEqual(await counts(), [401, backfilled]);
    }
    assert.equal(await tables.countBackfillShards(16), 0);
    assert.deepEqual(rests, [1_000, 1_000, 1_000], 'each step is throttled');

    await advance();
    assert.equal(await countLegacyParts(), 0);
    assert.deepEqual(await counts(), [401, 401]);
  });

  it('continues a page in a block whose parts were merged after the previous page', async () => {
    const buildParts = (first: number, last: number) =>
      builder.build(
        conversation,
        messages.slice(first - 1, last) as unknown as ConversationState['messages'],
      );
    const replaceBlock = { ...step, stale: [{ conversation, block: 0 }], continued: [] };
    const scope = { conversations: conversation, fromTimeMs: 0, untilTimeMs: 0, limit: 1 };
    await tables.clear();
    await tables.put({ ...replaceBlock, parts: [...buildParts(1, 10), ...buildParts(11, 12)] });
    const [newest] = await legacy.findInBoth(tables, 'maschine', [], {
      ...scope,
      before: undefined,
    });
    assert.equal(newest?.first, 11);

    await tables.put({ ...replaceBlock, parts: buildParts(1, 20) });
    const findBefore = (sequence: number) =>
      legacy.findInBoth(tables, 'maschine', [], {
        ...scope,
        before: { timeMs: sequence, conversation, sequence },
      });
    assert.deepEqual(await findBefore(11), [{ conversation, first: 1, last: 20, lastTimeMs: 20 }]);
    assert.deepEqual(await findBefore(1), []);
  });

  it('skips the backfill of a conversation that another worker has changed, and writes the others', async () => {
    const other = new Uint8Array(16).fill(6);
    for (const column of ['backfill_block', 'through', 'changes_through']) {
      await tables.clear();
      await bench.query(
        target,
        `insert into parley_search.progress (conversation_id, epoch, through, changes_through, legacy_through)
         values ('${encodeUuid(conversation)}', 1, 9, 9, 9), ('${encodeUuid(other)}', 1, 9, 9, 9)`,
      );
      const due = await tables.listBackfills(16, [5, 6], 2);
      const rebuilt = await Promise.all(due.map((one) => builder.rebuild(one, one.through)));

      const { parts } = await builder.rebuild({ conversation, block: 0 }, 10);
      await tables.put({ parts, through: [], stale: [], continued: [] });
      await bench.query(
        target,
        `update parley_search.progress set ${column} = ${column} + 1
         where conversation_id = '${encodeUuid(conversation)}'`,
      );

      await tables.putBackfill({
        parts: rebuilt.flatMap((one) => one.parts),
        stale: due,
        next: due.map((one) => ({ ...one, nextBlock: 1 })),
      });
      const stored = await bench.query(
        target,
        `select last_sequence::integer as last, legacy_through::integer as pending
         from parley_search.filters join parley_search.progress using (conversation_id) order by conversation_id`,
      );
      assert.deepEqual(
        stored.map((row) => [row['last'], row['pending']]),
        [
          [10, 9],
          [9, 0],
        ],
        column,
      );
    }
  });

  it('does not add a conversation’s later rows to a cleared index without its first rows', async () => {
    await tables.clear();
    assert.equal(
      await tables.put({ ...step, parts: [], stale: [], continued: [conversation] }),
      false,
    );
    assert.equal((await tables.through([conversation])).size, 0);
  });
});
