/** A shard in memory that turns its changes of access into log entries, and can be copied as by a backup. */
import assert from 'node:assert/strict';
import type { ApplyResult, ConversationView } from '../../../../broker/conversation/contract.ts';
import { decodeOverlay, type Overlay } from '../../../../broker/conversation/overlay.ts';
import { Shard, testId, type SendOptions } from '../../../../broker/conversation/test-kit.ts';
import { EMPTY } from '../../../../core/bytes.ts';
import {
  COMMAND_KIND,
  type Command,
  type RestrictUserCommand,
  type SendCommand,
} from '../../../../core/commands/command.ts';
import { encodeCommand } from '../../../../core/commands/command-codec.ts';
import { BODY_KIND } from '../../../../core/commands/row.ts';
import { ParleyError } from '../../../../core/errors.ts';
import { encodeId } from '../../../../core/ids.ts';
import { SYSTEM_USER } from '../../../../core/rules/system-user.ts';
import type { Revocation } from '../contract.ts';
import { toRevocations } from './conversation-entries.ts';
import { replayEntries, type ReplayTarget } from './replay-entries.ts';

export const ANA: Uint8Array = testId(1);
export const BO: Uint8Array = testId(2);
export const CEM: Uint8Array = testId(3);
export const DEE: Uint8Array = testId(4);

/** The caller defaults to the system user. */
type Change<T = Exclude<Command, SendCommand>> = T extends unknown
  ? Omit<T, 'timeMs' | 'key' | 'caller'> & { readonly caller?: Uint8Array }
  : never;

export class LoggingShard extends Shard {
  readonly entries: Revocation[] = [];
  readonly #log: Uint8Array[] = [];

  constructor() {
    super();
    this.settings({});
  }

  override commit(entry: Uint8Array): ApplyResult {
    this.#log.push(entry.slice());
    const applied = super.commit(entry);
    const { conversation, access: changes } = applied;
    if (changes === undefined) return applied;
    const record = {
      ...{ conversationId: encodeId('cnv', conversation), changes, epoch: 1, index: this.index },
      ...{ createTimeMs: this.view(conversation).createTimeMs, timeMs: this.nowMs },
    };
    for (const { key: id, detail = {}, ...entry } of toRevocations(record))
      this.entries.push({ ...entry, id, detail, position: 0, isUndone: false });
    return applied;
  }

  /** Returns a copy. Entries from before the copy stay in this shard's list, like those in a restore's margin. */
  backUp(): LoggingShard {
    const copy = new LoggingShard();
    for (const entry of this.#log.slice(1)) {
      copy.loadPrerequisites(entry);
      copy.machine.pin(entry);
      copy.commit(entry);
    }
    copy.nowMs = this.nowMs;
    copy.entries.length = 0;
    return copy;
  }

  get target(): ReplayTarget {
    const broker = {
      propose: async (command: Uint8Array) => {
        const { answer } = this.apply(command);
        if (answer.is === 'refused') throw new ParleyError(answer.reason, answer.message);
        return answer;
      },
      readDetails: async (key: Uint8Array) => {
        if (this.machine.view(key) === undefined)
          throw new ParleyError('CONVERSATION_UNKNOWN', 'not found');
        const { name, lastTimeMs } = this.view(key);
        return { conversation: { name, updateTimeMs: lastTimeMs } };
      },
      journal: { readState: () => assert.fail('replay-trims.test.ts uses a whole store') },
    };
    return { broker, isLocal: () => true };
  }

  /** Returns the kinds of the entries that changed something. */
  async replay(entries: readonly Revocation[]): Promise<string[]> {
    this.nowMs = Math.max(this.nowMs, entries.at(-1)?.timeMs ?? 0);
    const { outcomes, failures } = await replayEntries(this.target, entries);
    assert.deepEqual([...failures], []);
    return entries.filter(({ id }) => outcomes.get(id) === 'applied').map(({ kind }) => kind);
  }

  run(key: Uint8Array, change: Change): ApplyResult {
    return this.apply(encodeCommand({ timeMs: 0, key, caller: SYSTEM_USER, ...change }));
  }

  say(to: Uint8Array, from: Uint8Array, options: Partial<SendOptions> = {}): ApplyResult {
    return this.send({ to, from, clientMessageId: testId(1000 + this.index, 9), ...options });
  }

  deleteMessage(to: Uint8Array, from: Uint8Array, target: number): ApplyResult {
    return this.say(to, from, { bodyKind: BODY_KIND.delete, target });
  }

  restrict(
    key: Uint8Array,
    user: Uint8Array,
    change: Partial<Pick<RestrictUserCommand, 'isBanned' | 'mutedUntilMs' | 'caller'>>,
  ): ApplyResult {
    return this.run(key, { kind: COMMAND_KIND.restrictUser, user, ...change });
  }

  view(key: Uint8Array): ConversationView {
    return this.machine.view(key) ?? assert.fail('the conversation does not exist');
  }

  listRoles(key: Uint8Array): Record<string, number> {
    const roles: Record<string, number> = {};
    this.view(key).forEachMember((user, role) => void (roles[encodeId('usr', user)] = role));
    return roles;
  }

  readOverlay(key: Uint8Array, sequence: number): Overlay {
    return decodeOverlay(this.overlays.get(`${key.join()}/${sequence}`) ?? EMPTY);
  }
}

/** Ana owns the group, and Bo and Cem are members. */
export function startGroup(settings?: Parameters<Shard['createGroup']>[2]): {
  readonly live: LoggingShard;
  readonly id: Uint8Array;
} {
  const live = new LoggingShard();
  return { live, id: live.createGroup(ANA, [BO, CEM], settings).id };
}
