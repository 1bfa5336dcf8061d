/**
 * An in-memory fake of the server features that encryption depends on: logs (e2ee-log.ts), public keys and vaults
 * (clients/sdk/src/e2ee/README.md). It responds immediately. Tests can drop requests or responses.
 */
import type {
  Body,
  Commit,
  ConversationId,
  ConversationResource,
  Message,
  UserId,
} from '../src/protocol/contract.ts';
import { fromBase64 } from '../src/media/bytes.ts';
import { ClientError } from '../src/protocol/errors.ts';
import { directConversationId, encodeId } from '../src/protocol/ids.ts';
import type { Reason } from '../../../core/portable/reasons.ts';
import { PACKAGES, usesOlderKey } from '../../../core/portable/vault-entry.ts';
import {
  checkSend,
  createLog,
  eraseRow,
  expireRows,
  getHistoryFrom,
  getState,
  join,
  listHistory,
  type Log,
  readRow,
} from './e2ee-log.ts';

interface Keys {
  /** The packages that have been handed out. */
  claimed?: readonly string[];
  accountKey: string;
  packages: string[];
  last: string | undefined;
  readonly devices: Set<string>;
}

interface Entry {
  readonly version: number;
  readonly sealed?: string;
}

export interface RecordedEntry {
  readonly user: UserId;
  readonly name: string;
  readonly sealed: string;
}

export interface RecordedRow extends Message {
  readonly id: ConversationId;
}

/** Deliberately small, so that devices run out of key packages. */
export const PACKAGES_MAX = 9;

/** The request fields of all methods that this fake supports. */
export interface AnyRequest {
  readonly accountKey?: string;
  readonly packages?: readonly string[];
  readonly lastPackage?: string;
  readonly replace?: boolean;
  readonly userIds?: readonly UserId[];
  readonly name?: string;
  readonly sealed?: string;
  readonly version?: number;
  readonly names?: readonly string[];
  readonly prefix?: string;
  readonly conversationId?: ConversationId;
  readonly to?: string;
  readonly clientMessageId?: string;
  readonly body?: Body;
  readonly deviceId?: string;
  readonly sequence?: number;
  readonly before?: number;
  readonly after?: number;
  readonly limit?: number;
}

export class E2eeServer {
  readonly logs: Map<ConversationId, Log> = new Map();
  readonly devices: Map<UserId, Set<string>> = new Map();
  readonly vaults: Map<UserId, Map<string, Entry>> = new Map();
  /** Every version of each user's `recovery` entry, oldest first. */
  readonly recoveryHistory: Map<UserId, string[]> = new Map();
  /** Every vault entry and row that the server has ever stored, including those that it has since erased. */
  readonly recorded: { readonly entries: RecordedEntry[]; readonly rows: RecordedRow[] } = {
    entries: [],
    rows: [],
  };
  readonly #keys = new Map<UserId, Keys>();
  readonly #sent = new Map<string, Commit>();
  /** Advances by one hour with each row. */
  nowMs = 1_800_000_000_000;
  /** Incremented when the server is restored from a backup. */
  epoch = 1;
  /** If true, conversations are only encrypted when a user requests it. */
  isOptional = false;
  /** If true, its devices do nothing more. */
  isStopped = false;
  enforcesRules = true;
  hasForwardSecrecy = false;
  packagesMax: number = PACKAGES_MAX;

  createGroup(number: number, members: readonly UserId[]): Log {
    const id = encodeId(
      'cnv',
      Uint8Array.from({ length: 16 }, (_, i) => (i === 15 ? number : 7)),
    );
    const log = createLog(id, 'group', members);
    this.logs.set(id, log);
    this.#append(log, members[0] ?? '', { created: { userIds: members } });
    log.mlsEpoch = 1;
    return log;
  }

  changeMembers(log: Log, user: UserId, change: 'added' | 'joined' | 'removed' | 'left'): void {
    const row = this.#append(log, user, { member: { userIds: [user], change } });
    if (change === 'added' || change === 'joined') join(log, user, row.sequence);
    else log.members.delete(user);
    log.mlsEpoch = row.sequence;
  }

  /** Appends a row that records a change of settings or roles, which does not affect the keys. */
  announce(log: Log, user: UserId, content: Pick<Body, 'update' | 'member'>): void {
    this.#append(log, user, content);
  }

  deleteMessage(log: Log, user: UserId, sequence: number): void {
    this.#append(log, user, { delete: { target: { sequence } } });
  }

  /** Advances the clock, and erases the rows that have expired. */
  advance(ms: number): void {
    this.nowMs += ms;
    for (const log of this.logs.values()) expireRows(log, this.nowMs);
  }

  erase(log: Log, sequence: number): void {
    eraseRow(log, sequence);
  }

  /** Returns the rows that pages contain for this user. A server that enforces no rules returns every row to anyone. */
  listHistory(id: ConversationId, user: UserId): readonly Message[] {
    const log = this.logs.get(id);
    if (log === undefined) return [];
    return this.enforcesRules ? listHistory(log, user) : log.rows;
  }

  /** The user leaves every group, their direct conversations close, and their keys are deleted. */
  eraseUser(user: UserId): void {
    for (const log of this.logs.values()) {
      if (!log.members.has(user)) continue;
      if (log.kind === 'group') this.changeMembers(log, user, 'left');
      else log.isClosed = true;
    }
    for (const table of [this.devices, this.vaults, this.#keys]) table.delete(user);
  }

  removeDevice(user: UserId, device: string): void {
    this.devices.get(user)?.delete(device);
    this.#keys.get(user)?.devices.delete(device);
    for (const kind of ['device', 'keys', 'capable', 'handover'])
      this.vaults.get(user)?.delete(`${kind}/${device}`);
  }

  /** Removes the devices that hold keys and requests a rotation. A password change keeps its own device. */
  resetPassword(user: UserId, kept?: string): void {
    for (const device of this.devices.get(user) ?? [])
      if (device !== kept) this.removeDevice(user, device);
    if (!this.#vault(user).has('rotate'))
      this.#vault(user).set('rotate', { version: 1, sealed: 'AQ==' });
  }

  /** Whether all of the account's devices have uploaded keys. */
  isReady(user: UserId): boolean {
    const keys = this.#keys.get(user);
    const devices = [...(this.devices.get(user) ?? [])];
    return keys !== undefined && devices.every((each) => keys.devices.has(each));
  }

  /** Whether each of the account's devices has the keys or can still get them. */
  #canEncrypt(user: UserId, keys: Keys): boolean {
    const vault = this.#vault(user);
    const devices = [...(this.devices.get(user) ?? [])];
    const isUsable = vault.has('recovery') || devices.some((each) => keys.devices.has(each));
    return devices.every(
      (each) => keys.devices.has(each) || (isUsable && vault.has(`capable/${each}`)),
    );
  }

  /** Returns a function that rolls the server back to its current state, as if an operator had restored a backup. */
  backup(): () => void {
    const tables: readonly Map<string, unknown>[] = [
      this.logs,
      this.vaults,
      this.#keys,
      this.#sent,
    ];
    const copies = structuredClone(tables);
    return () => {
      for (const [i, table] of tables.entries()) {
        table.clear();
        for (const [name, value] of copies[i] ?? []) table.set(name, value);
      }
      this.epoch++;
    };
  }

  /** Called for each new row and vault write. */
  trace: (line: string) => void = () => undefined;

  getResource(id: ConversationId, user: UserId): ConversationResource | undefined {
    const log = this.logs.get(id);
    if (log === undefined) return undefined;
    const state = log.members.has(user) ? log.states.get(user) : undefined;
    const lastMessage = state && this.listHistory(id, user).at(-1);
    return {
      conversationId: id,
      kind: log.kind,
      epoch: this.epoch,
      memberCount: log.members.size,
      encryption: log.encryption,
      mlsEpoch: log.mlsEpoch,
      mlsCommit: log.mlsCommit,
      head: log.rows.length,
      ...(log.timerMs ? { messageTimerMs: log.timerMs } : {}),
      ...(lastMessage === undefined ? {} : { lastMessage }),
      ...(log.isClosed && { closed: true }),
      ...(log.isArchived && { archived: true }),
      me:
        state === undefined
          ? { role: '' }
          : {
              role: state.role,
              historyFrom: getHistoryFrom(log, state),
              readThrough: state.readThrough,
              clearedThrough: state.clearedThrough,
              hidden: [...state.hidden],
              archived: state.isArchived === true,
            },
    };
  }

  call(user: UserId, device: string, method: string, request: AnyRequest): unknown {
    switch (method) {
      case 'Keys.Put':
        return this.#put(user, device, request);
      case 'Keys.Get':
        return this.#get(user, request.userIds ?? [user]);
      case 'Keys.Claim':
        return { packages: (request.userIds ?? []).map((each) => this.#claim(each)) };
      case 'Keys.PutVault':
        this.trace(`    ${device} writes ${request.name}`);
        return this.#putVault(user, request);
      case 'Keys.GetVault':
        return this.#getVault(user, request);
      case 'Devices.Remove':
        this.removeDevice(user, request.deviceId ?? '');
        return {};
      case 'Messages.Send':
        return this.#send(user, request);
      case 'Messages.List':
        return { messages: this.#list(user, request) };
      case 'Conversations.ListMembers': {
        const { members } = this.#log(request.conversationId ?? '', user);
        return {
          members: [...members].map(([userId, joinSequence]) => ({ userId, joinSequence })),
        };
      }
      case 'Conversations.Update': {
        const log = this.#log(request.conversationId ?? '', user);
        log.encryption = 'mls';
        log.mlsEpoch = this.#append(log, user, { update: { fields: ['encryption'] } }).sequence;
        return {};
      }
      case 'Auth.ListSessions':
        return { sessions: [...(this.devices.get(user) ?? [])].map((deviceId) => ({ deviceId })) };
      case 'Sync.ListConversations': {
        const own = [...this.logs.values()].filter(({ members }) => members.has(user));
        return { conversations: own.map(({ id }) => this.getResource(id, user)) };
      }
      default:
        throw createError('FEATURE_DISABLED', method);
    }
  }

  #list(user: UserId, request: AnyRequest): readonly Message[] {
    const { conversationId: id = '', sequence, after, before = Infinity, limit = 1 } = request;
    const log = this.logs.get(id);
    if (log === undefined) throw createError('CONVERSATION_UNKNOWN', id);
    if (sequence !== undefined && this.enforcesRules) return [readRow(log, user, sequence)];
    const rows = this.listHistory(id, user);
    if (sequence !== undefined) return rows.slice(sequence - 1, sequence);
    if (after !== undefined) return rows.filter((row) => row.sequence > after).slice(0, limit);
    return rows.filter((row) => row.sequence < before).slice(-limit);
  }

  #put(user: UserId, device: string, request: AnyRequest): unknown {
    const {
      accountKey,
      packages = [],
      lastPackage,
      replaceUnusedKey,
      replace = replaceUnusedKey !== undefined,
    } = request as {
      accountKey?: string;
      packages?: string[];
      lastPackage?: string;
      replaceUnusedKey?: string;
      replace?: boolean;
    };
    if (accountKey === undefined) throw createError('BAD_FIELD', 'accountKey');
    let keys = this.#keys.get(user);
    if (replaceUnusedKey !== undefined) {
      const offer = this.#vault(user).get('unused');
      if (
        keys?.accountKey !== replaceUnusedKey ||
        offer?.sealed !== replaceUnusedKey ||
        keys.claimed !== undefined
      )
        throw createError('VERSION_CONFLICT', 'the keys are in use');
      this.#vault(user).set('unused', { version: offer.version + 1, sealed: accountKey });
    }
    if (keys !== undefined && !replace && keys.accountKey !== accountKey)
      throw createError('VERSION_CONFLICT', 'another account key');
    if (keys === undefined || replace)
      keys = { accountKey, packages: [], last: undefined, devices: new Set() };
    this.#keys.set(user, keys);
    const known = new Set([...keys.packages, ...(keys.claimed ?? [])]);
    const added = packages.filter((each) => !known.has(each));
    keys.packages = [...keys.packages, ...added].slice(-this.packagesMax);
    keys.last = lastPackage ?? keys.last;
    keys.devices.add(device);
    return { packages: keys.packages.length };
  }

  #get(user: UserId, userIds: readonly UserId[]): unknown {
    const accounts = userIds.flatMap((userId) => {
      const keys = this.#keys.get(userId);
      if (keys === undefined) return [];
      const left = userId === user ? { packages: keys.packages.length } : {};
      return [
        { userId, accountKey: keys.accountKey, ready: this.#canEncrypt(userId, keys), ...left },
      ];
    });
    return { accounts };
  }

  #claim(userId: UserId): unknown {
    const keys = this.#keys.get(userId);
    if (keys?.packages[0] !== undefined) keys.claimed = [...(keys.claimed ?? []), keys.packages[0]];
    const taken = keys?.packages.shift() ?? keys?.last;
    if (taken === undefined) throw createError('KEYS_EXHAUSTED', userId);
    return { userId, package: taken };
  }

  #vault(user: UserId): Map<string, Entry> {
    const vault = this.vaults.get(user) ?? new Map<string, Entry>();
    this.vaults.set(user, vault);
    return vault;
  }

  #putVault(user: UserId, request: AnyRequest): unknown {
    const { name = '', sealed, version = 0 } = request;
    if (sealed !== undefined && sealed.length > (190 * 1024 * 4) / 3)
      throw createError('PAYLOAD_TOO_LARGE', name);
    const vault = this.#vault(user);
    const before = vault.get(name)?.version ?? 0;
    if (before !== version) throw createError('VERSION_CONFLICT', name);
    const stored = name === PACKAGES ? vault.get(name)?.sealed : undefined;
    if (stored && sealed && usesOlderKey(fromBase64(sealed), fromBase64(stored)))
      throw createError('VERSION_CONFLICT', 'an older key');
    if (sealed === undefined) vault.delete(name);
    else vault.set(name, { version: before + 1, sealed });
    if (sealed !== undefined) this.recorded.entries.push({ user, name, sealed });
    if (name === 'recovery' && sealed !== undefined)
      this.recoveryHistory.set(user, [...(this.recoveryHistory.get(user) ?? []), sealed]);
    return { version: before + 1 };
  }

  #getVault(user: UserId, request: AnyRequest): unknown {
    const { names, prefix } = request;
    const found = [...this.#vault(user)].filter(([name]) =>
      prefix === undefined ? names?.includes(name) : name.startsWith(prefix),
    );
    return { entries: found.map(([name, entry]) => ({ name, ...entry })) };
  }

  #send(user: UserId, request: AnyRequest): Commit {
    const { to = '', clientMessageId = '', body = {} } = request;
    const before = this.#sent.get(`${user} ${clientMessageId}`);
    if (before !== undefined) return { ...before, replayed: true };
    const peer = to.startsWith('direct:') ? to.slice('direct:'.length) : undefined;
    const id = peer === undefined ? to : directConversationId(user, peer);
    const log =
      peer === undefined
        ? this.#log(id, user)
        : (this.logs.get(id) ?? createLog(id, 'direct', [user, peer]));
    if (log.rows.length === 0) log.encryption = 'none';
    if (this.enforcesRules) checkSend(log, user, body);
    this.logs.set(id, log);
    const { sequence, timeMs = 0 } = this.#append(
      log,
      user,
      applyTimer(log, body),
      clientMessageId,
    );
    if (body.sealed?.kind === 'commit') {
      log.encryption = 'mls';
      log.mlsEpoch = sequence;
      log.mlsCommit = sequence;
    }
    const commit = { conversationId: id, sequence, timeMs };
    this.#sent.set(`${user} ${clientMessageId}`, commit);
    return commit;
  }

  #log(id: ConversationId, user: UserId): Log {
    const log = this.logs.get(id);
    if (log === undefined) throw createError('CONVERSATION_UNKNOWN', id);
    getState(log, user);
    return log;
  }

  #append(log: Log, senderUserId: UserId, content: Body, clientMessageId = ''): Message {
    this.advance(3_600_000);
    const sequence = log.rows.length + 1;
    const row = { sequence, timeMs: this.nowMs, senderUserId, clientMessageId, content };
    log.rows.push(row);
    this.recorded.rows.push({ ...row, id: log.id });
    if (content.delete !== undefined) eraseRow(log, content.delete.target.sequence ?? 0);
    const { sealed, ...open } = content;
    const { kind, mlsEpoch, previous } = sealed ?? {};
    this.trace(
      `${log.id.slice(-4)} ${sequence}: ${senderUserId.slice(-4)} ${JSON.stringify({ kind, mlsEpoch, previous, ...open })}`,
    );
    return row;
  }
}

function applyTimer({ timerMs = 0 }: Log, body: Body): Body {
  const isTimed = timerMs > 0 && body.sealed?.countable === true;
  return isTimed ? { sealed: { ...body.sealed, expireAfterMs: timerMs } } : body;
}

function createError(reason: Reason, text: string): ClientError {
  return new ClientError(reason, text);
}
