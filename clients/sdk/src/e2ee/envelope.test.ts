import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, CY } from '../../test/client-fixture.ts';
import type { Body, Entity } from '../protocol/contract.ts';
import { listMentions } from './envelope.ts';

const list = (body: Body): Promise<unknown> => listMentions(body, () => Promise.resolve([ANA, BO]));
const toText = (...entities: Omit<Entity, 'length'>[]) => ({
  text: { body: '@', entities: entities.map((entity) => ({ ...entity, length: 1 })) },
});

describe('the mentions outside a ciphertext', () => {
  const everyone = toText({ type: 'mention_all' }, { type: 'mention', userId: BO });

  it('name only members, directly or through a user group', async () => {
    const message = toText(
      { type: 'mention', userId: CY },
      { type: 'mention_group', userGroupId: 'ugr_ops', userIds: [BO, CY] },
    );
    assert.deepEqual(await list({ message }), { mentionUserIds: [BO] });
  });

  it('include @channel only in the main timeline', async () => {
    const reply = { ...everyone, threadRoot: 3 };
    assert.deepEqual(await list({ message: reply }), { mentionUserIds: [BO] });
    assert.deepEqual(await list({ message: { ...reply, threadBroadcast: true } }), {
      mentionUserIds: [BO],
      mentionAll: true,
    });
  });

  it('are omitted if they would notify nobody', async () => {
    for (const body of [
      { message: toText({ type: 'mention', userId: CY }, { type: 'mention_here' }) },
      { message: { ...everyone, silent: true } },
      { message: { ...everyone, resendOf: 3 } },
      { edit: { target: { sequence: 3 }, message: everyone } },
    ])
      assert.equal(await list(body), undefined);
  });
});
