/** `parley invite …`: codes for PARLEY_SIGNUP=invite. */
import { Command } from 'commander';
import { signupLink } from '../../services/identity/sign-in/pages.ts';
import { ask, listAll, listCommand, tell, withJson } from './asking.ts';
import type { JsonOption, ListOptions } from './asking.ts';
import { counted, dayOf, out, say, table } from './output.ts';

const INT32_MAX = 2 ** 31 - 1;

export function inviteCommand(): Command {
  const invite = new Command('invite').description('codes for PARLEY_SIGNUP=invite');
  invite.addCommand(create());
  invite.addCommand(mail());
  invite.addCommand(list());
  invite.addCommand(revoke());
  return invite;
}

function create(): Command {
  const command = new Command('create')
    .description('make a code and a link that admit new accounts; they are shown this once')
    .option('--uses <count>', 'accounts it admits', '1');
  return withJson(command).action(async (options: JsonOption & { uses: string }) => {
    const uses = Number(options.uses);
    // What no field of the contract can hold is as wrong as 0, and the server says what is right.
    const sent = Number.isInteger(uses) && Math.abs(uses) <= INT32_MAX ? uses : 0;
    await ask(command, async (admin) => {
      const answer = await admin.createInvite({ uses: sent });
      // Scripts read the code alone from standard output.
      tell(options, answer, () => out(answer.code));
      if (options.json === true) return;
      say(`This code admits ${counted(uses, 'new account')}.`);
      if (answer.url !== '') return say(`Its link: ${answer.url}`);
      const { url } = await admin.getStatus({});
      say(
        url === ''
          ? `Its link is the address that people open, with /?invite=${answer.code} behind it.`
          : `Its link: ${signupLink(answer.code, url)}\nIf people open another address, put that in, or name it by PARLEY_PUBLIC_URL.`,
      );
    });
  });
}

function mail(): Command {
  const command = new Command('mail')
    .description('send each address a link by which one account can be made')
    .argument('<addresses...>', 'e-mail addresses')
    .option('--language <language>', 'of the mails: en or de', 'en');
  return withJson(command).action(
    async (emails: string[], options: JsonOption & { language: string }) => {
      const { language } = options;
      const { invites } = await ask(command, (admin) => admin.mailInvites({ emails, language }));
      tell(options, invites, () => {
        for (const { email, trouble } of invites)
          say(trouble === '' ? `Sent to ${email}.` : `Not sent to ${email}: ${trouble}.`);
      });
      if (invites.some(({ trouble }) => trouble !== '')) process.exitCode = 1;
    },
  );
}

function list(): Command {
  const command = new Command('list').description('all codes, newest first, without their text');
  return listCommand(command, 'invite').action(async (options: ListOptions) => {
    const invites = await ask(command, (admin) =>
      listAll(
        options,
        async (page) => {
          const answer = await admin.listInvites(page);
          return { items: answer.invites, hasMore: answer.hasMore };
        },
        ({ inviteId }) => inviteId,
      ),
    );
    tell(options, invites, () => {
      if (invites.length === 0) return say('There are no invites.');
      const rows = invites.map(({ inviteId, createTimeMs, revokeTimeMs, uses, usesLeft }) => [
        inviteId,
        dayOf(createTimeMs),
        uses === 0 ? String(usesLeft) : `${usesLeft} of ${uses}`,
        stateOf(revokeTimeMs, usesLeft),
      ]);
      out(table(['INVITE', 'CREATED', 'USES LEFT', 'STATE'], rows));
    });
  });
}

function revoke(): Command {
  const command = new Command('revoke')
    .description('make a code useless; accounts that it admitted stay')
    .argument('<invite>', 'as "invite list" shows it, or the code itself');
  return withJson(command).action(async (named: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.revokeInvite({ invite: named }));
    const { inviteId = named, revokeTimeMs = 0 } = answer.invite ?? {};
    tell(options, answer, () =>
      say(
        answer.changed
          ? `Invite ${inviteId} is revoked.`
          : `Invite ${inviteId} was revoked already, on ${dayOf(revokeTimeMs)}.`,
      ),
    );
  });
}

function stateOf(revokeTimeMs: number, usesLeft: number): string {
  if (revokeTimeMs !== 0) return `revoked ${dayOf(revokeTimeMs)}`;
  return usesLeft === 0 ? 'used up' : 'open';
}
