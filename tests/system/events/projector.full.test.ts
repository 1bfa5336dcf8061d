// @covers services/indexes/projections
/** Populates the tables from a scripted journal, to cover cases that are rare in a real one. */
import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { encodeId } from '../../../core/ids.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { getCodec } from '../../../proto/codec.ts';
import {
  JournalAnswerSchema,
  StandingAnswerSchema,
  StoredAnswerSchema,
} from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { Database } from '../../../platform/database/database.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import { ProjectedTables } from '../../../services/indexes/projections/projected-tables.ts';
import { Projector } from '../../../services/indexes/projections/projector.ts';
import { IdentityFixture } from '../accounts/identity-fixture.ts';
import { StallingDatabase } from './stalling-database.ts';
import type { BrokerJournal } from '../../../platform/broker-client/broker-queries.ts';

const answers = {
  journal: getCodec(JournalAnswerSchema),
  stored: getCodec(StoredAnswerSchema),
  standing: getCodec(StandingAnswerSchema),
};

/** A journal with a single shard and one message per conversation. */
class ScriptedJournal implements BrokerJournal {
  epoch = 1;
  index = 1;
  isTrimmed = false;
  /** The first retained sequence number of every conversation. */
  first = 1;
  /** The shard to treat as leaderless. */
  away: number | undefined;
  readonly texts: Map<number, string> = new Map();
  readonly #changedAt = new Map<number, number>();

  write(conversation: number, text: string): void {
    this.texts.set(conversation, text);
    this.#changedAt.set(conversation, ++this.index);
  }

  readChanges: BrokerJournal['readChanges'] = async (shard, after) => {
    if (shard === this.away) throw new ParleyError('SHARD_UNAVAILABLE', 'nobody leads it');
    const changed = [...this.#changedAt].filter(([, index]) => index > after);
    const conversations = Buffer.concat(changed.map(([number]) => createId(number)));
    const { epoch, index, isTrimmed } = this;
    return buildResponse('journal', { conversations, through: index, trimmed: isTrimmed, epoch });
  };

  stored: BrokerJournal['stored'] = async (_, after) => {
    this.isTrimmed = false;
    const next = [...this.texts.keys()]
      .sort((a, b) => a - b)
      .find((number) => number > (after[15] ?? 0));
    const conversations = next === undefined ? undefined : createId(next);
    return buildResponse('stored', { conversations, through: this.index, epoch: this.epoch });
  };

  readState: BrokerJournal['readState'] = async (raw) => {
    const body = this.texts.get(raw[15] ?? 0);
    if (body === undefined) return undefined;
    const messageId = encodeId('msg', raw);
    const content = { message: { text: { body } } };
    return buildResponse('standing', {
      conversation: { conversationId: encodeId('cnv', raw), kind: 'group' },
      first: this.first,
      messages:
        this.first > 1
          ? []
          : [{ sequence: 1, messageId, senderUserId: encodeId('usr', raw), content }],
      through: 1,
      changesThrough: this.index,
    });
  };
}

function buildResponse<N extends keyof typeof answers>(
  name: N,
  fields: object,
): Promise<ReturnType<(typeof answers)[N]['decode']>> {
  const codec = answers[name];
  return Promise.resolve(codec.decode(codec.encode(fields)) as never);
}

function createId(number: number): Uint8Array {
  return new Uint8Array(16).fill(number, 15);
}

describe('populating tables', () => {
  const bench = new IdentityFixture();
  const open: { projector: Projector; tables: ProjectedTables }[] = [];
  let target: DatabaseTarget;
  let journal: ScriptedJournal;

  before(() => bench.start());
  after(() => bench.stop());
  beforeEach(async () => {
    target = await bench.createDatabase();
    await bench.createNode(target);
    journal = new ScriptedJournal();
  });
  afterEach(async () => {
    for (const { projector, tables } of open.splice(0)) {
      await projector.stop();
      await tables.stop();
    }
  });

  function fill(holder = 'one', shards = 1): ProjectedTables {
    const tables = new ProjectedTables(new Database({ target, poolMax: 2 }), holder);
    const getProfiles = (): Promise<never[]> => Promise.resolve([]);
    const common = { getProfiles, clock: REAL_CLOCK, timers: REAL_TIMERS, log: NOOP_LOGGER };
    const projector = new Projector({ tables, journal, shards, ...common });
    projector.start();
    open.push({ projector, tables });
    return tables;
  }

  async function contents(): Promise<string> {
    const rows = await bench
      .query(target, 'select content from parley_tables.messages order by message_id')
      .catch(() => []);
    return rows.map(({ content }) => content).join();
  }

  const shows = (wanted: string): Promise<boolean> =>
    waitFor(async () => (await contents()) === wanted, `${wanted} in the tables`);

  it('includes existing data, new data, and data written while the journal was cut off', async () => {
    journal.write(1, 'old');
    fill();
    await shows('old');
    journal.write(2, 'new');
    await shows('old,new');
    journal.texts.set(3, 'unseen');
    journal.isTrimmed = true;
    await shows('old,new,unseen');
  });

  it('removes messages that the broker no longer retains', async () => {
    journal.write(1, 'old');
    fill();
    await shows('old');
    journal.first = 2;
    journal.write(1, 'trimmed');
    await shows('');
  });

  it('continues on another server when one stalls in the middle of a write', async () => {
    const database = new StallingDatabase({ target, poolMax: 1 });
    const one = new ProjectedTables(database, 'one');
    await one.prepare();
    const held = (await one.hold(undefined)) ?? assert.fail('no lease');
    const stalled = database.stallBeforeCommit();
    const late = assert.rejects(one.open(held), { reason: 'BACKEND_UNAVAILABLE' });
    const goOn = await stalled;
    journal.write(1, 'meanwhile');
    fill('two');
    await waitFor(async () => (await contents()) === 'meanwhile', 'the row', {
      timeoutMs: 60_000,
    }).finally(goOn);
    await late;
    await one.stop();
  });

  it('does not let a leaderless shard block the others', async () => {
    fill('one', 2);
    journal.write(1, 'before');
    await shows('before');
    journal.away = 0;
    journal.write(2, 'meanwhile');
    await shows('before,meanwhile');
  });

  it('rebuilds the tables after a new epoch, and serves the old rows until then', async () => {
    journal.write(1, 'kept');
    journal.write(2, 'lost');
    const tables = fill();
    await shows('kept,lost');
    // Read the contents once before making the change, because the rebuild may finish before a later query returns.
    const seen = new Set([await contents()]);
    journal.texts.delete(2);
    journal.epoch = 2;
    await waitFor(async () => {
      const now = await contents();
      seen.add(now);
      return now === 'kept';
    }, 'the rows of the new epoch');
    assert.deepEqual([...seen], ['kept,lost', 'kept']);
    assert.equal((await tables.status()).isRebuilding, false);
  });

  it('keeps a second server on standby, which takes over when the first one stops', async () => {
    journal.write(1, 'one');
    fill('one');
    await shows('one');
    fill('two');
    const [first] = open.splice(0, 1);
    await first?.projector.stop();
    await first?.tables.stop();
    journal.write(2, 'two');
    await shows('one,two');
    const [row] = await bench.query(target, 'select holder from parley_tables.projection');
    assert.equal(row?.['holder'], 'two');
  });
});
