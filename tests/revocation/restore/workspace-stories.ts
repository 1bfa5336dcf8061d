/** Stories that revoke the workspace's links and tokens, or end access to its conversations. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { toAdminRoute, type Json } from '../deployment.ts';
import { signUp } from '../subject.ts';
import { decide, listItems, TRACKED_WORD, urlProbe } from './access-probes.ts';
import type { Cast, Step, Story } from './cast.ts';
import { readHeldExport } from './held-export.ts';

const SERVICE_TOKEN = { name: 'CI', scopes: ['admin'] };

/** Returns a story in which `change` restricts a group that has one member and one message. */
function restrictGroup(
  name: string,
  settings: object,
  change: (cast: Cast, group: string) => Promise<unknown>,
): Story {
  const begin = async (cast: Cast): Promise<Step[]> => {
    const group = await cast.createGroup('group', settings);
    const { session } = await cast.createMember(group);
    await cast.send(session, group);
    return [() => change(cast, group)];
  };
  return { name, begin };
}

function cancelScheduled(name: string, createContent: (cast: Cast) => Promise<object>): Story {
  const begin = async (cast: Cast): Promise<Step[]> => {
    const requestId = randomUUID();
    await cast.callAsOwner('POST /v1/scheduled', {
      ...{ requestId, conversationId: cast.group, dueTimeMs: Date.now() + 86_400_000 },
      ...(await createContent(cast)),
    });
    cast.keep('item', async (api) =>
      listItems(await decide(api, 'GET /v1/scheduled', cast.stage.owner.accessToken), 'items')
        .filter(({ itemId, state }) => itemId === requestId && state === 'pending')
        .map(() => 'will be sent'),
    );
    return [() => cast.callAsOwner(`DELETE /v1/scheduled/${requestId}`)];
  };
  return { name, begin };
}

const REVOKED_SECRETS: readonly Story[] = [
  {
    name: 'Service token revoked',
    async begin(cast) {
      const { tokenId } = cast.keepServiceToken(await cast.callAdmin('CreateToken', SERVICE_TOKEN));
      return [() => cast.callAdmin('RevokeToken', { tokenId })];
    },
  },
  {
    name: 'Service token taken over',
    async begin(cast) {
      const { tokenId } = cast.keepServiceToken(await cast.callAdmin('CreateToken', SERVICE_TOKEN));
      return [
        async () => cast.keepServiceToken(await cast.callAdmin('TakeOverToken', { tokenId })),
      ];
    },
  },
  {
    name: 'Bot removed',
    async begin(cast) {
      const { username } = await cast.createSubject('bot');
      return [() => cast.callAdmin('RemoveBot', { bot: username })];
    },
  },
  {
    name: 'Sign-up code revoked',
    async begin(cast) {
      const { inviteId } = cast.keepSignupCode(await cast.callAdmin('CreateInvite', { uses: 10 }));
      return [() => cast.callAdmin('RevokeInvite', { invite: inviteId })];
    },
  },
  {
    name: 'Sign-up code used',
    async begin(cast) {
      const { code } = cast.keepSignupCode(await cast.callAdmin('CreateInvite', { uses: 1 }));
      return [() => signUp(cast.api, code)];
    },
  },
  {
    name: 'Invitation link revoked',
    async begin(cast) {
      const { inviteId } = await cast.createInvite(cast.stage.owner, cast.group);
      const line = `DELETE /v1/conversations/${cast.group}/invites/${String(inviteId)}`;
      return [() => cast.callAsOwner(line)];
    },
  },
  {
    name: 'Invitation link used up',
    async begin(cast) {
      const { owner, signupCode } = cast.stage;
      const { code } = await cast.createInvite(owner, cast.group, { usesMax: 1 });
      const { accessToken } = await signUp(cast.api, signupCode);
      return [() => cast.api.call(`POST /v1/invites/${String(code)}:accept`, accessToken, {})];
    },
  },
  {
    name: 'Incoming webhook revoked',
    async begin(cast) {
      const hookId = await cast.createIncomingWebhook(await cast.createSubject());
      return [() => cast.callAsOwner(`DELETE /v1/conversations/${cast.group}/hooks/${hookId}`)];
    },
  },
  {
    name: 'Outgoing webhook removed',
    async begin(cast) {
      const { webhookUrl, deployment } = cast.stage;
      const request = { url: webhookUrl, topics: ['message-events'] };
      const { webhookId } = (await cast.callAdmin('AddWebhook', request))['webhook'] as Json;
      cast.keep('receiver', async (api) => {
        const list = await decide(api, toAdminRoute('ListWebhooks'), deployment.adminToken, {});
        return listItems(list, 'webhooks')
          .filter((webhook) => webhook['webhookId'] === webhookId && !webhook['pauseTimeMs'])
          .map(() => 'gets events');
      });
      return [() => cast.callAdmin('RemoveWebhook', { webhookId })];
    },
  },
];

const CONVERSATION_CHANGES: readonly Story[] = [
  {
    name: 'Message deleted',
    async begin(cast) {
      const { session } = await cast.createMember();
      const { sequence } = await cast.sendFile(session, cast.group);
      const line = `DELETE /v1/conversations/${cast.group}/messages/${sequence}`;
      return [() => cast.api.call(line, session.accessToken)];
    },
  },
  {
    name: 'Message removed by an admin',
    async begin(cast) {
      const sequence = await cast.send(cast.stage.owner, cast.group);
      return [() => cast.callAdmin('RemoveMessage', { conversationId: cast.group, sequence })];
    },
  },
  {
    name: 'File deleted under a legal hold',
    async begin(cast) {
      const group = await cast.createGroup();
      const { mediaId } = await cast.sendFile(cast.stage.owner, group);
      const { url } = await cast.callAsOwner(`GET /v1/media/${mediaId}`);
      const link = urlProbe(String(url));
      cast.keep('download link', link);
      const remove = async (): Promise<void> => {
        await cast.callAsOwner(`DELETE /v1/media/${mediaId}`);
        assert.deepEqual(await link(cast.api, cast.stage.ledger), [], 'the link must end');
      };
      return [() => cast.callAdmin('AddHold', { of: group, reason: 'case 4' }), remove];
    },
  },
  cancelScheduled('Scheduled message canceled', async () => ({
    message: { text: { body: 'later' } },
  })),
  cancelScheduled('Reminder canceled', async (cast) => ({
    sequence: await cast.send(cast.stage.owner, cast.group),
  })),
  {
    name: 'File deleted',
    async begin(cast) {
      const { mediaId } = await cast.sendFile(cast.stage.owner, cast.group);
      const { url } = await cast.callAsOwner(`GET /v1/media/${mediaId}`);
      cast.keep('download link', urlProbe(String(url)));
      return [() => cast.callAsOwner(`DELETE /v1/media/${mediaId}`)];
    },
  },
  {
    name: 'Member left',
    async begin(cast) {
      const subject = await cast.createMember();
      const line = `DELETE /v1/conversations/${cast.group}/members/${subject.session.userId}`;
      return [() => subject.call(line)];
    },
  },
  {
    name: 'Removed and added again, without the history',
    async begin(cast) {
      const group = await cast.createGroup('group', { settings: { history: 'from_join' } });
      const { userId } = (await cast.createMember(group)).session;
      await cast.send(cast.stage.owner, group);
      const members = `/v1/conversations/${group}/members`;
      return [
        () => cast.callAsOwner(`DELETE ${members}/${userId}`),
        () => cast.callAsOwner(`POST ${members}`, { userIds: [userId] }),
      ];
    },
  },
  restrictGroup('Group closed', {}, (cast, group) =>
    cast.callAsOwner(`DELETE /v1/conversations/${group}`),
  ),
  restrictGroup('Sending limited to admins', {}, (cast, group) =>
    cast.callAsOwner(`PATCH /v1/conversations/${group}`, {
      settings: { history: 'all', send: 'admins', add: 'admins', slowModeMs: 0 },
    }),
  ),
  restrictGroup('Channel made private', { channel: true }, (cast, group) =>
    cast.callAsOwner(`PATCH /v1/conversations/${group}?updateMask=channel`, { channel: false }),
  ),
  {
    name: 'Message deleted under a legal hold',
    async begin(cast) {
      const group = await cast.createGroup();
      const sequence = await cast.send(cast.stage.owner, group);
      cast.watchHold(group);
      cast.checks.push(async () => {
        assert.match(await readHeldExport(cast, group), new RegExp(`${TRACKED_WORD} m\\d`));
      });
      return [
        async () => {
          const { hold } = await cast.callAdmin('AddHold', { of: group, reason: 'case 2' });
          assert.equal((hold as Json)['inForce'], true);
        },
        () => cast.callAsOwner(`DELETE /v1/conversations/${group}/messages/${sequence}`),
      ];
    },
  },
];

export const WORKSPACE_STORIES: readonly Story[] = [...REVOKED_SECRETS, ...CONVERSATION_CHANGES];
