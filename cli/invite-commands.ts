/** `parley invite …`: codes for PARLEY_SIGNUP=invite. */
import { Command } from 'commander';
import { signupLink } from '../services/identity/sign-in/pages.ts';
import { ask, listAll, listCommand, tell, withJson } from './asking.ts';
import type { JsonOption, ListOptions } from './asking.ts';
import { counted, dayOf, out, say, table } from './output.ts';

const INT32_MAX = 2 ** 31 - 1;

export function inviteCommand(): Command {
  const invite = new Command('invite').description('manage invite codes for PARLEY_SIGNUP=invite');
  invite.addCommand(create());
  invite.addCommand(mail());
  invite.addCommand(list());
  invite.addCommand(revoke());
  return invite;
}

function create(): Command {
  const command = new Command('create')
    .description('create an invite code and link; they are shown only once')
    .option('--uses <count>', 'number of accounts that can sign up with the code', '1');
  return withJson(command).action(async (options: JsonOption & { uses: string }) => {
    const uses = Number(options.uses);
    // Send 0 if the value does not fit in the contract's field. 0 is also invalid, so the server responds with the
    // valid range.
    const sent = Number.isInteger(uses) && Math.abs(uses) <= INT32_MAX ? uses : 0;
    await ask(command, async (admin) => {
      const answer = await admin.createInvite({ uses: sent });
      // Scripts read only the code from stdout.
      tell(options, answer, () => out(answer.code));
      if (options.json === true) return;
      say(`This code is valid for ${counted(uses, 'new account')}.`);
      if (answer.url !== '') return say(`Invite link: ${answer.url}`);
      const { url } = await admin.getStatus({});
      say(
        url === ''
          ? `The invite link is the server’s public URL followed by /?invite=${answer.code}`
          : `Invite link: ${signupLink(answer.code, url)}\nIf users reach the server at a different URL, use that in the link or set PARLEY_PUBLIC_URL.`,
      );
    });
  });
}

function mail(): Command {
  const command = new Command('mail')
    .description('email a single-use invite link to each address')
    .argument('<addresses...>', 'email addresses')
    .option('--language <language>', 'email language: en or de', 'en');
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
  const command = new Command('list').description(
    'list invites, newest first, without their codes',
  );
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
      if (invites.length === 0) return say('No invites found.');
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
    .description('revoke an invite; accounts created with it are kept')
    .argument('<invite>', 'invite ID from "invite list", or the code itself');
  return withJson(command).action(async (named: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.revokeInvite({ invite: named }));
    const { inviteId = named, revokeTimeMs = 0 } = answer.invite ?? {};
    tell(options, answer, () =>
      say(
        answer.changed
          ? `Invite ${inviteId} is revoked.`
          : `Invite ${inviteId} was already revoked on ${dayOf(revokeTimeMs)}.`,
      ),
    );
  });
}

function stateOf(revokeTimeMs: number, usesLeft: number): string {
  if (revokeTimeMs !== 0) return `revoked ${dayOf(revokeTimeMs)}`;
  return usesLeft === 0 ? 'used up' : 'open';
}
