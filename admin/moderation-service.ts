/** Moderates conversations as the system user, so that an admin does not need to be a member. */
import { COMMAND_KIND } from '../core/commands/command.ts';
import { ParleyError, toParleyError } from '../core/errors.ts';
import { ROLE } from '../core/commands/facts.ts';
import { parseId } from '../core/ids.ts';
import { badField, requireOneOf } from '../api/validation/field-errors.ts';
import type { Fields } from '../proto/codec.ts';
import type { Report } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import type { ReportRecord } from '../services/accounts/identity/users/administration.ts';
import type { AdminHandlers } from '../platform/service/admin-calls.ts';
import type { ConversationStore } from '../services/backend/server-api/conversation-store.ts';
import type { GroupMembers } from '../services/backend/server-api/group-members.ts';
import type { MessageSender } from '../services/backend/server-api/message-sender.ts';
import type { ChangeTarget } from '../services/backend/server-api/conversation-access.ts';
import { listRoles } from './group-members.ts';

interface ModerationDependencies {
  readonly store: ConversationStore;
  readonly members: GroupMembers;
  readonly sender: MessageSender;
}

export class ModerationService {
  readonly #deps: ModerationDependencies;

  constructor(deps: ModerationDependencies) {
    this.#deps = deps;
  }

  readonly removeGroupMember: AdminHandlers['removeGroupMember'] = async (request) => {
    const user = parseId('usr', request.userId, 'userId');
    await this.#deps.members.remove(await this.#findGroup(request), [user]);
    return {};
  };

  readonly setGroupRole: AdminHandlers['setGroupRole'] = async (request) => {
    const { store } = this.#deps;
    const role = requireOneOf(request.role, ['owner', 'admin', 'member'] as const, 'role');
    const { raw, application } = await this.#findGroup(request);
    const members = await listRoles(store, raw);
    const target = members.find(({ userId }) => userId === request.userId);
    if (target === undefined)
      throw new ParleyError(
        'NOT_A_MEMBER',
        'this user is not in the group: choose a current member',
      );
    const assign = (changed: typeof members, to: number): Promise<unknown> =>
      store.change(
        raw,
        {
          kind: COMMAND_KIND.manageMembers,
          change: 'role',
          role: to,
          users: changed.map(({ userId }) => parseId('usr', userId, 'userId')),
        },
        application,
      );
    // Promote first, so that a failure between the two commands cannot leave the group without an owner.
    await assign([target], ROLE[role]);
    const owners = members.filter((member) => member.role === 'owner' && member !== target);
    if (role === 'owner' && owners.length > 0) await assign(owners, ROLE.admin);
    return {};
  };

  readonly closeGroup: AdminHandlers['closeGroup'] = async (request) => {
    const { raw, application } = await this.#findGroup(request);
    await this.#deps.store.change(raw, { kind: COMMAND_KIND.closeConversation }, application);
    return {};
  };

  readonly removeMessage: AdminHandlers['removeMessage'] = async (request) => {
    if (request.sequence < 1) throw badField('sequence', 'must be at least 1');
    const raw = parseConversation(request);
    const { application } = await this.#deps.store.readDetails(raw);
    await this.#deps.sender.delete(raw, request.sequence, application);
    return {};
  };

  findAuthor(conversationId: string, sequence: number): Promise<string | undefined> {
    return this.#deps.store.findAuthor(parseConversation({ conversationId }), sequence);
  }

  /** Returns nothing if the conversation is unavailable, so that the report can still be read. */
  async readCurrentState(report: ReportRecord): Promise<Fields<Report>> {
    if (report.conversationId === '') return {};
    const details = await this.#deps.store
      .readDetails(parseConversation(report))
      .catch(() => undefined);
    if (details === undefined) return {};
    const messages = report.messages.map(async (message) =>
      (await this.#isDeleted(report.conversationId, message.sequence))
        ? { ...message, deleted: true }
        : message,
    );
    return {
      messages: await Promise.all(messages),
      ...(details.conversation?.kind === 'group' && { inGroup: true }),
    };
  }

  /** An admin acts as the system user of the group's application. */
  async #findGroup(request: { readonly conversationId: string }): Promise<ChangeTarget> {
    const raw = parseConversation(request);
    const { application, conversation } = await this.#deps.store.readDetails(raw);
    if (conversation?.kind !== 'group')
      throw badField('conversation', 'is a direct conversation, but this action requires a group');
    return { raw, application, ifVersion: 0 };
  }

  async #isDeleted(conversationId: string, sequence: number): Promise<boolean> {
    const request = { conversationId, sequence };
    try {
      const page = await this.#deps.store.query(
        'Messages.List',
        parseConversation(request),
        request,
      );
      return page.messages[0]?.deleted ?? true;
    } catch (thrown) {
      return toParleyError(thrown).reason === 'MESSAGE_UNKNOWN';
    }
  }
}

function parseConversation({ conversationId }: { readonly conversationId: string }): Uint8Array {
  return parseId('cnv', conversationId, 'conversationId');
}
