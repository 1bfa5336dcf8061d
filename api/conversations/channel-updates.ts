/** Commits an update to a conversation, with the name reservation and server admin rights that a channel may need. */
import { markServerAdmin, type UpdateConversationCommand } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { encodeId } from '../../core/ids.ts';
import type { Caller, Commit } from '../methods/caller.ts';
import type { Routine } from '../routines/routine.ts';
import { requireDirectoryAccess } from './channel-directory.ts';
import { commitWithName } from './channel-names.ts';
import { findNewName } from '../routines/channel-operations.ts';
import { findOwnView, hasMemberRight, isManager, overrideRole } from '../roles/server-admins.ts';

/** `fields` lists the fields that the command sets. */
export function* commitUpdate(
  command: UpdateConversationCommand,
  fields: readonly string[],
  caller: Caller,
): Routine<Commit> {
  const { key, name, keepMs, properties = {} } = command;
  if (properties.channel === true) yield* requireDirectoryAccess(caller);
  const view = yield* findOwnView(key, caller);
  const needsOwner = (keepMs ?? properties.channel) !== undefined;
  const isOwnRight =
    view && fields.join() === 'topic' && hasMemberRight(view, 'membersCanSetTopic');
  const isOverride =
    !needsOwner && !isOwnRight && (yield* overrideRole(view, caller, 'update', fields));
  // The log rejects other roles, which must not learn here whether a name exists.
  const mayList = view !== undefined && (isOverride || isManager(view));
  const listed = mayList ? findNewName(view, { ...properties, name }) : undefined;
  return yield* commitWithName(encodeId('cnv', key), listed, (nameClaim) =>
    markServerAdmin(encodeCommand({ ...command, nameClaim }), isOverride),
  );
}
