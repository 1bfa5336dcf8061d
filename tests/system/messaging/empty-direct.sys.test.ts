// @group conformance
/** The gateway answers for a DM that has no messages, because the store does not have it yet. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { USER_IDS_MAX } from '../../../core/rules/field-limits.ts';
import { useSharedServer } from '../conformance/shared-server.ts';
import { RestUser } from '../../harness/users/rest-user.ts';

describe('a direct conversation without messages', () => {
  const server = useSharedServer();

  it('rejects the same malformed reads as one with messages', async () => {
    const ana = await new RestUser(server().url, 'ana').signUp();
    const ben = await new RestUser(server().url, 'ben').signUp();
    const direct = `direct:${ben.userId}`;
    const expected = {
      [`members?userIds=${ben.userId}`]: 200,
      'members?userIds=zz': 400,
      [`members?${`userIds=${ben.userId}&`.repeat(USER_IDS_MAX + 1)}`]: 400,
      'messages?before=2&after=1': 400,
    };
    const readStatuses = (): Promise<unknown[]> =>
      Promise.all(
        Object.keys(expected).map(
          async (path) =>
            (await ana.request('GET', `/v1/conversations/${direct}/${path}`))['status'],
        ),
      );

    assert.deepEqual(await readStatuses(), Object.values(expected));
    assert.equal((await ana.sendText(direct, 'hello'))['status'], 201);
    assert.deepEqual(await readStatuses(), Object.values(expected));
  });
});
