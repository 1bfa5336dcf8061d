/** `parley user erase`, `parley conversation …` and `parley hold …`: control which user data is retained, and for how long. */
import { Command, InvalidArgumentError } from 'commander';
import { ParleyError } from '../core/errors.ts';
import type { Plain } from '../proto/codec.ts';
import type { Erasure } from '../proto/gen/parley/admin/v1/privacy_pb.ts';
import { ask, listAll, listCommand, tell, withJson } from './asking.ts';
import type { JsonOption, ListOptions } from './asking.ts';
import { counted, dayOf, minuteOf, momentOf, out, say, shown, table } from './output.ts';

const UNITS_MS = { h: 3_600_000, d: 86_400_000, w: 7 * 86_400_000, y: 365 * 86_400_000 } as const;
const HELD = 'username, user ID or conversation ID';

export function userErase(): Command {
  const command = new Command('erase')
    .description(
      'permanently erase an account, including its name, photo, contacts, devices and keys; see docs/administer/retention-and-privacy.md',
    )
    .argument('<user>', 'username or user ID (usr_…)')
    .option('--messages', 'also delete all of the account’s messages for everyone')
    .option('--yes', 'confirm the erasure, which cannot be undone');
  return withJson(command).action(
    async (user: string, options: JsonOption & { messages?: boolean; yes?: boolean }) => {
      const messages = options.messages === true;
      if (options.yes !== true)
        throw new ParleyError(
          'BAD_FIELD',
          `erasure cannot be undone, and nothing has been changed yet: add --yes to erase ${shown(user)}${messages ? ' with all messages' : '; messages are kept and attributed to “Deleted user”'}`,
        );
      const answer = await ask(command, (admin) => admin.eraseUser({ user, messages }));
      const { userId = '', endTimeMs = 0 } = answer.erasure ?? {};
      tell(options, answer, () => {
        out(userId);
        if (answer.changed && endTimeMs < Date.now())
          return say(
            'This account was already erased. Any data brought back by a restore will be erased again.',
          );
        say(
          answer.changed
            ? `The account is deleted. ${counted(answer.sessionsEnded, 'session')} revoked. Its stored data is being erased. The last traces are removed on ${dayOf(endTimeMs)}, when the username becomes available again. Run "user erased ${userId}" to check progress.`
            : 'This account is being erased.',
        );
      });
    },
  );
}

export function userErased(): Command {
  const command = new Command('erased')
    .description('list erased accounts, or show the erasure history of one account')
    .argument('[user]', 'user ID (usr_…); the username is no longer stored');
  return listCommand(command, 'id').action(
    async (user: string | undefined, options: ListOptions) => {
      if (user !== undefined) {
        const erasure = await ask(command, (admin) => admin.getErasure({ user }));
        return tell(options, erasure, () => tellErasure(erasure));
      }
      const erasures = await ask(command, (admin) =>
        listAll(
          options,
          async (page) => {
            const answer = await admin.listErasures(page);
            return { items: answer.erasures, hasMore: answer.hasMore };
          },
          ({ userId }) => userId,
        ),
      );
      tell(options, erasures, () => {
        if (erasures.length === 0) return say('No accounts have been erased.');
        const rows = erasures.map((one) => [
          one.userId,
          minuteOf(one.askTimeMs),
          one.state,
          dayOf(one.endTimeMs),
          one.askedBy,
        ]);
        out(table(['USER', 'REQUESTED (UTC)', 'STATE', 'ENDS', 'BY'], rows));
      });
    },
  );
}

const STATES: Readonly<Record<string, string>> = {
  erasing: 'being erased',
  held: 'held: the account is hidden, and its data will be erased when the hold is removed',
  resting:
    'erased; traces in unused file space and the reserved username are removed at the end date',
  done: 'erased',
};

function tellErasure(erasure: Plain<Erasure>): void {
  const { userId, askedBy, askTimeMs, messages, state, parts, endTimeMs } = erasure;
  out(`id            ${userId}`);
  out(
    `requested     ${momentOf(askTimeMs)}, by ${askedBy === 'self' ? 'the user' : shown(askedBy)}`,
  );
  out(`messages      ${messages ? 'deleted for everyone' : 'kept, attributed to “Deleted user”'}`);
  out(`state         ${STATES[state] ?? state}`);
  out(`end           ${momentOf(endTimeMs)}`);
  if (parts.length === 0) return;
  out('');
  const rows = parts.map(({ what, count, timeMs }) => [
    minuteOf(timeMs),
    count === 0 ? '' : String(count),
    what,
  ]);
  out(table(['WHEN (UTC)', 'COUNT', 'ERASED'], rows));
}

export function conversationCommand(): Command {
  const conversation = new Command('conversation').description('manage message retention');
  const command = new Command('keep')
    .description('set the retention period of one conversation, overriding the default')
    .argument('<conversation>', 'conversation ID (cnv_…)')
    .argument(
      '<time>',
      'period such as 24h, 30d, 12w or 7y, or "default" for the server-wide setting',
      keepMsOf,
    );
  conversation.addCommand(
    withJson(command).action(
      async (conversationId: string, keepMs: number, options: JsonOption) => {
        const answer = await ask(command, (admin) =>
          admin.keepMessages({ conversationId, keepMs }),
        );
        tell(options, answer, () => {
          if (!answer.changed) return say('The retention period is unchanged.');
          say(
            keepMs === 0
              ? 'This conversation now uses the default retention period.'
              : 'Older messages in this conversation will be deleted within an hour. Group owners cannot change this setting.',
          );
        });
      },
    ),
  );
  return conversation;
}

function keepMsOf(text: string): number {
  if (text === 'default') return 0;
  const [, count = '', unit = ''] = /^(\d{1,5})([hdwy])$/.exec(text) ?? [];
  if (count !== '' && Number(count) > 0) return Number(count) * UNITS_MS[unit as 'h'];
  throw new InvalidArgumentError('Expected a number followed by h, d, w or y, or "default".');
}

export function holdCommand(): Command {
  const hold = new Command('hold').description(
    'manage legal holds, which preserve the data of a user or conversation even if it is deleted',
  );
  hold.addCommand(holdAdd());
  hold.addCommand(holdList());
  hold.addCommand(holdRemove());
  return hold;
}

function holdAdd(): Command {
  const command = new Command('add')
    .description('place a hold that prevents permanent erasure; users are not notified')
    .argument('<of>', HELD)
    .option('--reason <text>', 'reason for the hold, such as a case number', '');
  return withJson(command).action(async (of: string, options: JsonOption & { reason: string }) => {
    const request = { of, reason: options.reason };
    const answer = await ask(command, (admin) => admin.addHold(request));
    tell(options, answer, () => {
      out(answer.hold?.of ?? of);
      if (!answer.changed) return say('A hold is already in place.');
      say(
        answer.hold?.inForce === true
          ? 'Hold placed. "export --held" includes content that is deleted from now on.'
          : 'Hold recorded, but not yet active on every node. Content deleted in the meantime may be lost. Run "hold list" to check its status.',
      );
    });
  });
}

function holdList(): Command {
  const command = new Command('list').description('list holds with their start times and reasons');
  return withJson(command).action(async (options: JsonOption) => {
    const { holds } = await ask(command, (admin) => admin.listHolds({}));
    tell(options, holds, () => {
      if (holds.length === 0) return say('No holds found.');
      const rows = holds.map((one) => [
        one.of,
        minuteOf(one.addTimeMs),
        one.inForce ? 'active' : 'not yet on all nodes',
        one.addedBy,
        one.reason,
      ]);
      out(table(['HELD', 'SINCE (UTC)', 'STATE', 'BY', 'REASON'], rows));
    });
  });
}

function holdRemove(): Command {
  const command = new Command('remove')
    .description('release a hold; content deleted during the hold is erased within a day')
    .argument('<of>', HELD);
  return withJson(command).action(async (of: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.removeHold({ of }));
    tell(options, answer, () =>
      say(
        `Released the hold on ${answer.hold?.of ?? of}, which was placed on ${momentOf(answer.hold?.addTimeMs ?? 0)}.`,
      ),
    );
  });
}
