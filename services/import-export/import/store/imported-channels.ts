/** Creates an imported channel under a name that no active channel has. */
import type { NameReservations } from '../../../../api/conversations/channel-names.ts';
import { proposeWithName } from '../../../../api/runtime/propose-with-name.ts';
import { NAME_CODE_POINTS_MAX } from '../../../../api/validation/limits.ts';
import type { CreateGroupCommand } from '../../../../core/commands/command.ts';
import { ParleyError } from '../../../../core/errors.ts';
import { encodeId } from '../../../../core/ids.ts';
import type { Plain } from '../../../../proto/codec.ts';
import type { ImportConversationRequest } from '../../../../proto/gen/parley/admin/v1/admin_pb.ts';

const NUMBER_MAX = 100;

/** Returns true if the name was taken, in which case the channel's name ends with a number. */
export async function createChannel(
  group: CreateGroupCommand,
  { archived, pinAdminsOnly, topicAdminsOnly }: Plain<ImportConversationRequest>,
  names: NameReservations,
  propose: (command: CreateGroupCommand) => Promise<unknown>,
): Promise<boolean> {
  // The log applies the defaults of a new channel to the omitted rights.
  const properties = {
    ...{ channel: true, archived },
    ...(pinAdminsOnly && { membersCanPin: false }),
    ...(topicAdminsOnly && { membersCanSetTopic: false }),
  };
  // An archived channel does not occupy its name.
  if (archived) return propose({ ...group, properties }).then(() => false);
  const conversationId = encodeId('cnv', group.key);
  for (let number = 1; ; number++) {
    const suffix = number === 1 ? '' : `-${number}`;
    const start = Array.from(group.name).slice(0, NAME_CODE_POINTS_MAX - suffix.length);
    const name = start.join('') + suffix;
    try {
      await proposeWithName(names, { conversationId, name }, (nameClaim) =>
        propose({ ...group, name, properties, nameClaim }),
      );
      return number > 1;
    } catch (error) {
      const isTaken = error instanceof ParleyError && error.details['rule'] === 'taken';
      if (!isTaken || number === NUMBER_MAX) throw error;
    }
  }
}
