import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { COMMAND_KIND, NO_ID } from '../../core/commands/command.ts';
import { groupConversationRaw } from '../../core/ids.ts';
import { QUERY } from '../../core/wire/query.ts';
import { CONVERSATION_FLAG, RESUME_FLAG, RESUMED_FLAG } from '../../core/wire/record-flags.ts';
import { RECORD } from '../../core/wire/record.ts';
import { BODY_KIND, ROW_FLAG, RowView } from '../../core/commands/row.ts';
import { buildMarkCommand, testId } from '../conversation/test-kit.ts';
import type { QueryHandler } from './contract.ts';
import {
  ANA,
  BO,
  CEM,
  DIRECT,
  buildMessage,
  createGroup,
  removeMember,
  sendMany,
} from './testing/test-commands.ts';
import { decodeRowRecord, type ReceivedRecord, type TestGateway } from './testing/test-gateway.ts';
import { TestNode } from './testing/test-node.ts';

const GROUP = groupConversationRaw(ANA, testId(1, 6));
const HANDLES = [
  [12, BO],
  [13, CEM],
] as const;

/** A store with one shard. Commands come from `sender`, and `gateway` serves Bo and Cem. */
class FeedFixture {
  readonly node: TestNode;
  readonly gateway: TestGateway;
  readonly sender: TestGateway;

  constructor(node: TestNode) {
    this.node = node;
    this.gateway = node.connectGateway();
    this.sender = node.connectGateway();
  }

  static async create(): Promise<FeedFixture> {
    const handler: QueryHandler = { query: (_, reply) => reply.result(new Uint8Array(0), 0) };
    return new FeedFixture(
      await TestNode.create({ limits: { shards: 1 }, queries: () => handler }),
    );
  }

  /** Returns the log index of the last command. */
  async commit(...commands: readonly Uint8Array[]): Promise<number> {
    let index = 0;
    for (const command of commands) {
      const request = this.sender.command(command);
      await this.node.time.settle();
      ({ index } = this.sender.expectCommit(request));
    }
    return index;
  }

  /** Returns the records between the two responses. */
  async resume(position: number, more: { flags?: number; extra?: number } = {}): Promise<string[]> {
    const { gateway, node } = this;
    gateway.addRoutes(HANDLES, true);
    const extra = node.store.reads.epoch;
    gateway.out.begin({ kind: RECORD.resume, request: 7, extra, position, ...more }, 0);
    await node.time.settle();
    const records = this.take();
    assert.equal(records.at(-1), 'end');
    return records.slice(records.indexOf('begin') + 1, -1);
  }

  take(): string[] {
    return this.gateway.got.splice(0).map((record) => describeRecord(record));
  }
}

function describeRecord(record: ReceivedRecord): string {
  const { kind, flags, handle } = record;
  if (kind === RECORD.resumed) return flags === RESUMED_FLAG.begin ? 'begin' : 'end';
  if (kind === RECORD.conversation)
    return `${flags === CONVERSATION_FLAG.removed ? 'removed' : 'conversation'} to ${handle}`;
  if (kind !== RECORD.row)
    return Object.entries(RECORD).find(([, number]) => number === kind)?.[0] ?? '';
  const { handles, row } = decodeRowRecord(record);
  const view = new RowView(row);
  return `${view.has(ROW_FLAG.redacted) ? 'erased ' : ''}row ${view.sequence} to ${handles.join()}`;
}

describe('a feed that a gateway resumes', () => {
  it('replays the rows, markers and revocations after its position', async () => {
    const fixture = await FeedFixture.create();
    const position = await fixture.commit(buildMessage(1));
    const kind = COMMAND_KIND.accountSessionRevoked;
    await fixture.commit(
      buildMessage(2),
      buildMarkCommand(DIRECT, BO, { delivered: 2 }),
      encodeCommand({ kind, timeMs: 0, key: BO, caller: NO_ID, session: testId(5, 5) }),
    );
    const records = await fixture.resume(position);
    assert.match(records.join(), /^row 2 to 12,(receipts,)+account,progress$/);
  });

  it('does not repeat the row that the gateway already has', async () => {
    const fixture = await FeedFixture.create();
    const index = await fixture.commit(createGroup(testId(1, 6), [BO]));
    assert.deepEqual(await fixture.resume(index - 1, { flags: RESUME_FLAG.hasNextRow }), [
      'conversation to 12',
      'progress',
    ]);
  });

  it('replays neither deleted text nor rows from outside a membership', async () => {
    const fixture = await FeedFixture.create();
    const position = await fixture.commit(createGroup(testId(1, 6), [BO]));
    const kind = COMMAND_KIND.addMembers;
    await fixture.commit(
      buildMessage(1, { to: GROUP }),
      encodeCommand({ kind, timeMs: 0, key: GROUP, caller: ANA, users: [CEM], role: 0 }),
      buildMessage(2, { to: GROUP }),
      removeMember(GROUP, BO),
      buildMessage(3, { to: GROUP, bodyKind: BODY_KIND.delete, target: 4 }),
    );
    const records = await fixture.resume(position);
    assert.deepEqual(
      records.filter((record) => record.includes(' to ')),
      [
        'conversation to 13',
        'row 3 to 13',
        'erased row 4 to 13',
        'removed to 12',
        'row 5 to 13',
        'row 6 to 13',
      ],
    );
  });

  it('announces a gap if the position is unknown, in the future or from another epoch', async () => {
    const fixture = await FeedFixture.create();
    const index = await fixture.commit(buildMessage(1));
    assert.deepEqual(await fixture.resume(0), ['resync', 'progress']);
    assert.deepEqual(await fixture.resume(index + 100), ['resync', 'progress']);
    assert.deepEqual(await fixture.resume(index, { extra: 99 }), ['resync', 'progress']);
  });

  it('starts at the latest entry for a gateway that has no users yet', async () => {
    const fixture = await FeedFixture.create();
    await fixture.commit(buildMessage(1));
    assert.deepEqual(await fixture.resume(0, { flags: RESUME_FLAG.latest }), ['progress']);
  });

  it('announces a gap if a missed row is no longer in memory', async () => {
    const fixture = await FeedFixture.create();
    const index = await fixture.commit(buildMessage(1), buildMessage(2));
    fixture.node.store.hotTail.getRow = () => undefined;
    assert.deepEqual(await fixture.resume(index - 1), ['resync', 'progress']);
  });

  it('pauses while the Link is full, and then pushes every row in order', async () => {
    const fixture = await FeedFixture.create();
    const { node } = fixture;
    await fixture.resume(await fixture.commit(buildMessage(1)));
    const link = node.stall(0);
    sendMany(fixture.sender, 2, 2);
    await node.time.advance(250);
    assert.deepEqual(fixture.take(), []);
    link.isStalled = false;
    await fixture.commit(buildMessage(4));
    link.resume();
    await node.time.settle();
    assert.deepEqual(
      fixture.take().filter((record) => record !== 'receipts'),
      ['row 2 to 12', 'row 3 to 12', 'row 4 to 12', 'progress'],
    );
  });

  it('sends the missed rows or a gap before the result of a check, even if the Link is full', async () => {
    for (const [bytesInFlight, expected] of [
      [0, 'row 2 to 12'],
      [100 << 20, 'resync'],
    ] as const) {
      const fixture = await FeedFixture.create();
      await fixture.resume(await fixture.commit(buildMessage(1)));
      fixture.node.stall(0).bytesUnderWay = bytesInFlight;
      await fixture.commit(buildMessage(2));
      fixture.gateway.query(QUERY['Link.Changed'], BO, new Uint8Array(0));
      await fixture.node.time.settle();
      assert.deepEqual(
        fixture.take().filter((record) => record !== 'receipts'),
        [expected, 'progress', 'result'],
      );
    }
  });
});

describe('the feed of an internal service, which never resumes', () => {
  it('announces a gap before the result of a check, even if the Link is full', async () => {
    const fixture = await FeedFixture.create();
    fixture.gateway.addRoutes(HANDLES);
    await fixture.node.time.settle();
    fixture.take();
    fixture.node.stall(0);
    await fixture.commit(buildMessage(1));
    fixture.gateway.query(QUERY['Link.Changed'], BO, new Uint8Array(0));
    await fixture.node.time.settle();
    assert.deepEqual(fixture.take(), ['resync', 'result']);
  });
});
