/** A user group, and a message that mentions it. */
import assert from 'node:assert/strict';
import type { Feature } from '../world.ts';

export const userGroups: Feature<{ userGroupId: string; conversationId: string }> = {
  fillsAfterUpgrade: true,
  async fill(world) {
    const { ana, bob } = world.shared;
    const { userGroupId } = await world.callAdmin<{ userGroupId: string }>('CreateUserGroup', {
      ...{ handle: 'oncall', name: 'On call', ssoGroup: 'sre' },
      userIds: [bob.userId],
    });
    const conversationId = await world.createGroup('Incidents');
    const entities = [{ type: 'mention_group', offset: 0, length: 7, userGroupId }];
    await world.send(ana, conversationId, '', { text: { body: '@oncall help', entities } });
    return { userGroupId, conversationId };
  },
  async observe(world, { userGroupId, conversationId }) {
    const { bob } = world.shared;
    const messages = await world.read(bob, `/v1/conversations/${conversationId}/messages`);
    assert.ok(JSON.stringify(messages).includes(`"userIds":["${bob.userId}"]}]`));
    return [
      messages,
      await world.callAdmin('GetUserGroup', { userGroupId }),
      await world.read(bob, `/v1/user-groups?userGroupIds=${userGroupId}`),
    ];
  },
  async probe(world) {
    const rejection = await world.getRejection(
      world.shared.service,
      'POST /parley.admin.v1.AdminService/CreateUser',
      { username: 'oncall' },
    );
    assert.equal(rejection, 'USERNAME_TAKEN');
  },
};
