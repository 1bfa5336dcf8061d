/** Performs random actions in one conversation, both in the store and in the reference model. */
import { checkContent } from '../../api/messages/content.ts';
import { buildMarkCommand, OPEN_GROUP, testId } from '../../broker/conversation/test-kit.ts';
import { EMPTY } from '../../core/bytes.ts';
import { COMMAND_KIND, encodeSend, NO_ID, SEND_FLAG } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { deriveGroupDm } from '../../core/rules/group-dm.ts';
import { directConversationRaw, encodeId, groupConversationRaw } from '../../core/ids.ts';
import { SYSTEM_USER } from '../../core/rules/system-user.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { getCodec, type Fields, type Sparse } from '../../proto/codec.ts';
import {
  ContentSchema,
  type Content,
  type TextMessage,
} from '../../proto/gen/parley/v1/content_pb.ts';
import {
  NotificationModel,
  OBSERVER,
  type ModelMessage,
  type ModelText,
  type ModelUser,
} from './reference-model.ts';
import { World } from './world.ts';

export const KEYWORDS: readonly string[] = ["l'équipe", 'on-call'];
export const USERS: readonly Uint8Array[] = [0, 1, 2, 3, 4].map((user) =>
  testId(user + 1)
    .with(6, 0x70)
    .with(8, 0x80),
);

const WITH_KEYWORD = ['Pour L’EQUIPE', 'who is on call?', 'oncall', 'on\u2011call!'];
const WITHOUT_KEYWORD = ['hello', 'équipement', 'neon call', 'on calls'];
const LOG_LINE: ModelText = {
  names: [],
  group: [],
  channel: false,
  here: false,
  body: 'log',
  hasKeyword: false,
};
/** On both sides of a notice's 16 messages and 64 rows, and above the push worker's 256 rows. */
const BURST_LINES = [15, 16, 20, 63, 64, 70, 300];
const LEVELS = ['all', 'mentions', 'none'] as const;
const STORED_LEVEL = { default: 0, mentions: 1, none: 2, all: 3 } as const;
const OWNER = 0;
const OUTSIDER = testId(99).with(6, 0x70).with(8, 0x80);
const USER_GROUP = encodeId('ugr', getRawId(OWNER));
const contentCodec = getCodec(ContentSchema);

export class Scenario {
  readonly world: World;
  readonly model: NotificationModel;
  readonly id: Uint8Array;
  /** The actions so far, for the report of a failure. */
  readonly history: string[] = [];
  /** A client takes several times as long as the rest of a scenario, so only every fifth seed has one. */
  readonly usesDevice: boolean;
  head = 0;
  probes = 0;
  readonly #random: ReturnType<typeof seededRandom>;
  readonly #showsHistory: boolean;
  #mlsEpoch = 0;
  /** A client can only read the rows that it has received. */
  #settledHead = 0;

  constructor(seed: number, usesDevice: boolean = seed % 5 === 0) {
    this.#random = seededRandom(seed);
    this.usesDevice = usesDevice;
    const type = (['dm', 'groupDm', 'group', 'channel'] as const)[seed % 4] ?? 'dm';
    const isEncrypted = type !== 'channel' && seed % 3 === 0;
    const users = USERS.map((_, user) => this.#createUser(user < (type === 'dm' ? 2 : 3)));
    this.model = new NotificationModel(type, isEncrypted, users);
    this.world = new World(seed, this.chance(0.3));
    this.#showsHistory = type === 'channel' || (!isEncrypted && this.chance(0.5));
    const owner = getRawId(OWNER);
    const group = groupConversationRaw(owner, testId(1, 6));
    const dm = directConversationRaw(owner, getRawId(OBSERVER));
    this.id = { dm, groupDm: deriveGroupDm(USERS.slice(0, 3)), group, channel: group }[type];
    this.history.push(
      JSON.stringify({
        type,
        isEncrypted,
        showsHistory: this.#showsHistory,
        levels: users.map((each) => each.accountLevel),
      }),
    );
  }

  chance(share: number): boolean {
    return this.#random.unit() < share;
  }

  pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.#random.unit() * items.length)] as T;
  }

  async start(): Promise<void> {
    const { type, isEncrypted } = this.model;
    await this.world.node.start();
    this.model.hasDevice = this.usesDevice;
    if (type === 'groupDm') this.#openGroupDm();
    else if (type !== 'dm') {
      const create = {
        ...this.#getHeader(OWNER),
        kind: COMMAND_KIND.createGroup,
        requestId: testId(1, 6),
        name: isEncrypted ? '' : 'crew',
        members: USERS.slice(1, 3),
        settings: { ...OPEN_GROUP, historyAll: this.#showsHistory },
        isSealed: isEncrypted,
        ...(type === 'channel' && { properties: { channel: true } }),
      };
      this.world.submit(encodeCommand(create));
      this.head++;
    }
    this.#commitKeys();
    this.#send(OWNER, 0);
    await this.settle(20);
  }

  async settle(ms: number): Promise<void> {
    await this.world.settle(ms);
    this.#settledHead = this.head;
  }

  /** Returns the message that the action sent, if any. */
  act(): ModelMessage | undefined {
    const { model } = this;
    const user = this.pick([...USERS.keys()].filter((each) => model.getUser(each).isMember));
    const readable = model.messages.filter(
      ({ sequence }) => sequence >= model.getUser(user).historyFrom,
    );
    const root = this.pick(readable.filter((each) => each.root === 0).slice(-4)) as
      | ModelMessage
      | undefined;
    const message = this.pick(readable.filter(({ isDeleted }) => !isDeleted).slice(-8)) as
      | ModelMessage
      | undefined;
    const choice = this.#random.unit() * 100;
    if (choice < 16 || root === undefined || message === undefined) return this.#send(user, 0);
    if (choice < 42) return this.#send(user, root.sequence);
    if (choice < 62) this.#edit(message);
    else if (choice < 68) this.#delete(message);
    else if (choice < 79) this.#updateThread(user, root.sequence);
    else if (choice < 85) this.#read(user, this.pick([0, 0, 1, 4]));
    else if (choice < 90) this.#setLevel(user);
    else if (choice < 93) this.#hide(user, message.sequence);
    else if (choice < 95) this.#react(user, message.sequence);
    else this.toggleMembership(this.pick(model.isEncrypted ? [2, 3, 4] : [OBSERVER, 2, 3, 4]));
    return undefined;
  }

  /** Sends each user a DM from an outsider. The model does not include these messages. */
  sendProbes(): void {
    const clientMessageId = testId(++this.probes, 9);
    const body = contentCodec.encode({ message: { text: { body: 'probe' } } });
    const { flags, ...facts } = checkContent(contentCodec.decode(body));
    for (const peer of USERS)
      this.world.submit(
        encodeSend({
          ...{ clientSeq: 0, after: 0, outbox: NO_ID, device: NO_ID, expireAfterS: 0, ...facts },
          ...{ timeMs: 0, key: getProbeDm(peer), caller: OUTSIDER, peer, body },
          ...{ flags: flags | SEND_FLAG.direct, clientMessageId, payloadHash: clientMessageId },
        }),
      );
  }

  /** Buries the latest messages under lines that address nobody. */
  sendBurst(): ModelMessage[] {
    const length = this.pick(BURST_LINES);
    this.history.push(`burst of ${length} after ${this.head}`);
    return Array.from({ length }, () => this.#send(OWNER, 0, LOG_LINE));
  }

  /** Leaves nothing unread: the conversation is deleted, or each member clears its history. */
  end(): void {
    const isDeleted = this.chance(0.5);
    this.history.push(isDeleted ? 'delete the conversation' : 'clear the history');
    const deletion = {
      kind: COMMAND_KIND.setLifecycle,
      caller: SYSTEM_USER,
      state: 'deleted',
    } as const;
    if (isDeleted) this.world.submit(encodeCommand({ ...this.#getHeader(OWNER), ...deletion }));
    for (const [user, state] of this.model.users.entries()) {
      state.isMember &&= !isDeleted;
      if (!state.isMember) continue;
      this.#read(user, 0);
      const change = { kind: COMMAND_KIND.setMyState, clearedThrough: this.head };
      this.world.submit(encodeCommand({ ...this.#getHeader(user), ...change }));
      state.historyFrom = this.head + 1;
    }
  }

  #openGroupDm(): void {
    const header = this.#getHeader(OWNER);
    const group = {
      users: USERS.slice(0, 3),
      name: '',
      isBlocked: false,
      hasKeys: true,
      alias: EMPTY,
    };
    this.world.submit(encodeCommand({ ...header, kind: COMMAND_KIND.openGroupDm, ...group }));
    this.head++;
    if (!this.model.isEncrypted) return;
    this.world.submit(
      encodeCommand({
        ...header,
        kind: COMMAND_KIND.updateConversation,
        encrypt: true,
        ifVersion: 0,
      }),
    );
    this.head++;
  }

  #send(sender: number, root: number, line?: ModelText): ModelMessage {
    const message = {
      sequence: this.head + 1,
      sender,
      root,
      isBroadcast: root > 0 && this.chance(0.2),
      isSilent: !line && this.chance(0.08),
      text: line ?? this.#createText(),
      isDeleted: false,
    };
    if (!line) this.history.push(`send ${JSON.stringify(message)}`);
    const thread = root === 0 ? {} : { threadRoot: root, threadBroadcast: message.isBroadcast };
    const content = { message: { ...toMessageFields(message.text, message), ...thread } };
    this.#append(sender, content, { ...thread, countable: !message.isSilent });
    this.model.send(message);
    return message;
  }

  #edit(message: ModelMessage): void {
    const { sender, sequence } = message;
    const { isMember, historyFrom } = this.model.getUser(sender);
    if (!isMember || sequence < historyFrom) return;
    // The device would append rows of its own, to delete these edits along with their message.
    if (this.model.isEncrypted && sender === OBSERVER) return;
    const text = this.#createText();
    this.history.push(`edit ${sequence} ${JSON.stringify(text)}`);
    this.#append(
      sender,
      { edit: { target: { sequence }, message: toMessageFields(text, message) } },
      {},
    );
    this.model.edit(message, text);
  }

  /** The message is deleted by its sender or the owner, or it expires. */
  #delete(message: ModelMessage): void {
    const { sequence, sender } = message;
    this.history.push(`delete ${sequence}`);
    message.isDeleted = true;
    if (this.chance(0.7))
      return this.#append(this.model.isDm ? sender : OWNER, { delete: { target: { sequence } } });
    const trim = {
      kind: COMMAND_KIND.trim,
      from: sequence,
      through: sequence,
      dueMs: 0,
      deletes: true,
    };
    this.world.submit(encodeCommand({ ...this.#getHeader(OWNER), caller: NO_ID, ...trim }));
    this.head++;
  }

  #updateThread(user: number, root: number): void {
    const { model } = this;
    const following = this.pick([undefined, undefined, true, false]);
    const readThrough = following === undefined ? this.head - this.pick([0, 0, 2]) : 0;
    // A device cannot tell an opt-out from a thread that was never followed, so it applies encrypted mentions differently.
    const isAmbiguous = following === false || (readThrough > 0 && !model.isFollowing(user, root));
    if (model.isEncrypted && !model.isDm && user === OBSERVER && isAmbiguous) return;
    this.history.push(`thread ${JSON.stringify({ user, root, following, readThrough })}`);
    const update = {
      kind: COMMAND_KIND.updateThread,
      root,
      following,
      readThrough: Math.max(0, readThrough),
    };
    this.world.submit(encodeCommand({ ...this.#getHeader(user), ...update }));
    if (following === true) model.follow(user, root);
    else if (following === false) model.getUser(user).follows.set(root, false);
    else model.readThread(user, root, readThrough);
  }

  #read(user: number, unreadRows: number): void {
    const read = Math.max(0, this.#settledHead - unreadRows);
    this.history.push(`read ${JSON.stringify({ user, read })}`);
    this.world.submit(buildMarkCommand(this.id, getRawId(user), { read }));
    this.model.readTimeline(user, read);
  }

  #setLevel(user: number): void {
    const level = this.pick([undefined, ...LEVELS]);
    const until = this.pick(['never', 'never', 'past', 'future'] as const);
    this.history.push(`level ${JSON.stringify({ user, level, until })}`);
    const muteUntilMs = { never: 0, past: 1, future: this.world.node.time.nowMs() + 3_600_000 }[
      until
    ];
    const change = {
      kind: COMMAND_KIND.setMyState,
      notify: STORED_LEVEL[level ?? 'default'],
      muteUntilMs,
    };
    this.world.submit(encodeCommand({ ...this.#getHeader(user), ...change }));
    Object.assign(this.model.getUser(user), { level, until });
  }

  #hide(user: number, sequence: number): void {
    this.history.push(`hide ${JSON.stringify({ user, sequence })}`);
    this.world.submit(
      encodeCommand({ ...this.#getHeader(user), kind: COMMAND_KIND.hideMessage, sequence }),
    );
    this.model.getUser(user).hidden.add(sequence);
  }

  #react(user: number, sequence: number): void {
    this.history.push(`react ${JSON.stringify({ user, sequence })}`);
    this.#append(
      user,
      { reaction: { target: { sequence }, emoji: `e${this.head}`, op: 'add' } },
      {},
    );
  }

  toggleMembership(user: number): void {
    const { model } = this;
    const state = model.getUser(user);
    if (model.isDm) return;
    this.history.push(`${state.isMember ? 'leave' : 'join'} ${user} at ${this.head + 1}`);
    const raw = getRawId(user);
    const command = state.isMember
      ? { ...this.#getHeader(this.pick([user, OWNER])), kind: COMMAND_KIND.removeMember, user: raw }
      : { ...this.#getHeader(OWNER), kind: COMMAND_KIND.addMembers, users: [raw], role: 0 };
    this.world.submit(encodeCommand(command));
    state.isMember = !state.isMember;
    model.readTimeline(user, ++this.head);
    state.historyFrom = this.#showsHistory ? 1 : this.head;
    this.#mlsEpoch = this.head;
    this.#commitKeys();
  }

  #commitKeys(): void {
    if (!this.model.isEncrypted) return;
    const sealed = {
      scheme: 'parley.mls',
      version: 1,
      kind: 'commit',
      mlsEpoch: this.head,
      ciphertext: Uint8Array.of(0),
    };
    this.#append(OWNER, { sealed });
    this.#mlsEpoch = this.head;
  }

  /** Builds the command the way a gateway does. Content with an `envelope` is encrypted if the conversation is. */
  #append(user: number, plain: Sparse<Content>, envelope?: object): void {
    const sealed = {
      scheme: 'parley.mls',
      version: 1,
      kind: 'app',
      mlsEpoch: this.#mlsEpoch,
      ciphertext: Buffer.from(JSON.stringify(plain)),
      ...envelope,
    };
    const body = contentCodec.encode(
      envelope !== undefined && this.model.isEncrypted ? { sealed } : plain,
    );
    const { flags, ...facts } = checkContent(contentCodec.decode(body));
    const isFirst = this.head === 0;
    const clientMessageId = testId(++this.head, 9);
    this.world.submit(
      encodeSend({
        ...{ clientSeq: 0, after: 0, outbox: NO_ID, device: testId(user, 8), expireAfterS: 0 },
        ...this.#getHeader(user),
        ...facts,
        flags: flags | (isFirst ? SEND_FLAG.direct : 0),
        peer: isFirst ? getRawId(OBSERVER) : NO_ID,
        clientMessageId,
        payloadHash: clientMessageId,
        body,
      }),
    );
  }

  #getHeader(user: number): {
    readonly timeMs: number;
    readonly key: Uint8Array;
    readonly caller: Uint8Array;
  } {
    return { timeMs: 0, key: this.id, caller: getRawId(user) };
  }

  #createUser(isMember: boolean): ModelUser {
    return {
      accountLevel: this.pick(['all', 'all', 'mentions', 'mentions', 'mentions', 'none'] as const),
      usesKeyword: this.chance(0.7),
      isMember,
      historyFrom: 1,
      readThrough: 0,
      seenInTimeline: new Set(),
      seenInThread: new Map(),
      level: undefined,
      until: 'never',
      hidden: new Set(),
      follows: new Map(),
      markers: new Map(),
    };
  }

  #createText(): ModelText {
    const hasKeyword = this.chance(0.2);
    const pickUsers = (share: number): number[] =>
      [...USERS.keys()].filter(() => this.chance(share));
    return {
      names: pickUsers(0.2),
      group: this.chance(0.15) ? pickUsers(0.5) : [],
      channel: this.chance(0.2),
      here: this.chance(0.1),
      body: this.pick(hasKeyword ? WITH_KEYWORD : WITHOUT_KEYWORD),
      hasKeyword,
    };
  }
}

export function getProbeDm(user: Uint8Array): Uint8Array {
  return directConversationRaw(OUTSIDER, user);
}

export function getRawId(user: number): Uint8Array {
  return USERS[user] as Uint8Array;
}

function toMessageFields(
  { names, group, channel, here, body }: ModelText,
  { isSilent }: ModelMessage,
): Fields<TextMessage> {
  const toId = (user: number): string => encodeId('usr', getRawId(user));
  const entities = [
    ...names.map((user) => ({ type: 'mention', userId: toId(user) })),
    ...(group.length > 0
      ? [{ type: 'mention_group', userGroupId: USER_GROUP, userIds: group.map(toId) }]
      : []),
    ...(channel ? [{ type: 'mention_all' }] : []),
    ...(here ? [{ type: 'mention_here' }] : []),
  ];
  return {
    silent: isSilent,
    text: { body, entities: entities.map((entity) => ({ ...entity, offset: 0, length: 1 })) },
  };
}
