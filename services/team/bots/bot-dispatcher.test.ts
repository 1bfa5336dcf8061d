import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hex } from '../../../core/bytes.ts';
import { encodeId, newRawId } from '../../../core/ids.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { quarantinedError } from '../../../core/quarantine-error.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { ParleyError } from '../../../core/errors.ts';
import { listStalls } from '../../../platform/jobs/job.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { Row } from '../../../proto/gen/parley/v1/types_pb.ts';
import { BotDispatcher } from './bot-dispatcher.ts';
import type { CallbackBot, Poster, UserChats } from './contract.ts';

const EPOCH = 7;

/** A conversation between a user and a bot, and the bot's webhook URL. */
class FakeChat implements UserChats {
  readonly time = new VirtualTime();
  readonly id = newRawId(1);
  readonly person = newRawId(2);
  readonly bot: CallbackBot = { user: newRawId(3), url: 'https://bot.example', secret: 's' };
  readonly rowsHere: Plain<Row>[] = [];
  readonly marks = new Map<string, number>();
  readonly posted: string[] = [];
  isMember = true;
  isDown = false;
  quarantined: 'account' | 'conversation' | undefined;
  posters: readonly Poster[] = [];
  readonly courier: BotDispatcher = new BotDispatcher({
    chats: this,
    post: async (_bot, _id, body) => {
      if (this.isDown) return 'outage';
      const [item] = (JSON.parse(body) as { rows: { items: { rows: { sequence: number }[] }[] } })
        .rows.items;
      this.posted.push((item?.rows ?? []).map(({ sequence }) => sequence).join());
      return 'ok';
    },
    listPosters: async () => this.posters,
    listCallbackBots: async () => [this.bot],
    getShards: () => [0],
    getShard: () => 0,
    clock: this.time,
    timers: this.time,
    log: NOOP_LOGGER,
  });

  async list(): Promise<readonly Uint8Array[]> {
    if (this.quarantined === 'account') throw quarantinedError('account');
    return this.isMember ? [this.id] : [];
  }
  async getDeliveryState(user: Uint8Array): ReturnType<UserChats['getDeliveryState']> {
    if (this.quarantined === 'conversation') throw quarantinedError('conversation');
    const delivered = this.marks.get(hex(user)) ?? 0;
    return this.isMember ? { epoch: EPOCH, head: this.rowsHere.length, delivered } : undefined;
  }
  async readRows(
    _user: Uint8Array,
    _conversation: Uint8Array,
    { delivered }: { readonly delivered: number },
  ): ReturnType<UserChats['readRows']> {
    const rows = this.rowsHere.slice(delivered, delivered + 2);
    return { rows, through: delivered + rows.length };
  }
  async markRead(user: Uint8Array, _conversation: Uint8Array, through: number): Promise<void> {
    this.marks.set(hex(user), Math.min(through, this.rowsHere.length));
  }

  addMessage(user: Uint8Array): void {
    const sequence = this.rowsHere.length + 1;
    // Omit the fields that the dispatcher does not read.
    this.rowsHere.push({ sequence, senderUserId: encodeId('usr', user) } as Plain<Row>);
  }

  async changed(): Promise<void> {
    const changes = { shard: 0, epoch: EPOCH, since: 0, conversations: [this.id], firstRows: [1] };
    await this.courier.process([changes]);
    await this.settled();
  }

  /** Resolves once all pending work has finished, except work that is waiting on a timer. */
  async settled(): Promise<void> {
    for (let i = 0; i < 50; i++) await Promise.resolve();
  }
}

describe('bots with a URL', () => {
  it('receive other users’ messages once and in order', async () => {
    const chat = new FakeChat();
    chat.addMessage(chat.person);
    await chat.courier.onRoundEnd();
    await chat.settled();
    assert.deepEqual(chat.posted, ['1'], 'what was there when it was added');
    for (const user of [chat.person, chat.bot.user, chat.person]) chat.addMessage(user);
    await chat.changed();
    await chat.changed();
    assert.deepEqual(chat.posted, ['1', '2', '4'], 'but not what it wrote itself');
  });

  it('are retried with increasing delays if they do not respond', async () => {
    const chat = new FakeChat();
    chat.isDown = true;
    chat.addMessage(chat.person);
    await chat.courier.onRoundEnd();
    await chat.settled();
    chat.time.advanceSync(1_000);
    await chat.settled();
    chat.isDown = false;
    chat.time.advanceSync(1_999);
    await chat.settled();
    assert.deepEqual(chat.posted, []);
    chat.time.advanceSync(1);
    await chat.settled();
    assert.deepEqual(chat.posted, ['1']);
  });

  for (const subject of ['account', 'conversation'] as const)
    it(`receive their pending rows after the release of a quarantined ${subject}`, async () => {
      const chat = new FakeChat();
      chat.addMessage(chat.person);
      for (let minute = 0; minute <= 12; minute++) {
        assert.deepEqual(chat.posted, []);
        chat.quarantined = minute < 12 ? subject : undefined;
        chat.time.advanceSync(60_000);
        await chat.courier.onRoundEnd();
        await chat.settled();
      }
      assert.deepEqual(chat.posted, ['1']);
    });

  it('receive nothing after they are removed', async () => {
    const chat = new FakeChat();
    await chat.courier.onRoundEnd();
    chat.isMember = false;
    chat.addMessage(chat.person);
    await chat.changed();
    assert.deepEqual(chat.posted, []);
  });

  it('never keep others waiting for a read marker if they only post', async () => {
    const chat = new FakeChat();
    const user = newRawId(9);
    chat.posters = [{ user, conversation: chat.id }];
    chat.addMessage(chat.person);
    await chat.courier.onRoundEnd();
    assert.equal(chat.marks.get(hex(user)), 1, 'nor for one that came a moment ago');
    chat.addMessage(chat.person);
    await chat.changed();
    assert.equal(chat.marks.get(hex(user)), 2);
  });

  it('receive other conversations while one is unreadable, which is reported', async () => {
    const chat = new FakeChat();
    const [broken, getState] = [newRawId(7), chat.getDeliveryState.bind(chat)];
    chat.list = async () => [broken, chat.id];
    (chat as UserChats).getDeliveryState = (user, conversation) =>
      conversation === broken
        ? Promise.reject(new ParleyError('SHARD_UNAVAILABLE', 'no leader'))
        : getState(user);
    chat.addMessage(chat.person);
    await chat.courier.onRoundEnd();
    await chat.settled();
    assert.deepEqual(chat.posted, ['1']);
    assert.equal(listStalls(0).get('bot event delivery'), `${encodeId('cnv', broken)}: no leader`);
    chat.getDeliveryState = getState;
    await chat.time.advance(5_000);
    assert.equal(listStalls(0).get('bot event delivery'), undefined);
  });

  it('receive duplicates at increasing intervals while their marker cannot be stored', async () => {
    const chat = new FakeChat();
    chat.markRead = () => Promise.reject(new ParleyError('SHARD_UNAVAILABLE', 'no leader'));
    chat.addMessage(chat.person);
    await chat.courier.onRoundEnd();
    await chat.settled();
    await chat.time.advance(600_000);
    chat.courier.stop();
    assert.equal(chat.posted.length, 7);
  });
});
