import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeId, newRawId, type UserId } from '../../core/ids.ts';
import { RouteTable } from '../../gateways/rest/routes.ts';
import { getMethod } from '../../api/codecs/methods.ts';
import type { IdentityMethod } from '../../api/methods/method-table.ts';
import type { IdentityService } from '../../services/accounts/identity/identity.ts';
import { IdentityGateway } from './identity-port.ts';

const ids = { userId: encodeId('usr', newRawId(1)), user: newRawId(1), device: newRawId(1) };
const session = { deviceId: encodeId('dev', newRawId(1)), sessionId: encodeId('ses', newRawId(1)) };
const caller = { ...ids, ...session, session: newRawId(1), scopes: ['chat'], expiresAtMs: 0 };

const CLOCK = { nowMs: () => 1, monotonicMs: () => 1 };

/** Returns the request that the service receives for this PATCH. */
async function capturePatchRequest(path: string, body: object): Promise<unknown[]> {
  const requests: unknown[][] = [];
  const keep = async (_caller: unknown, ...request: unknown[]): Promise<object> => {
    requests.push(request);
    return {};
  };
  const service = { updateMe: keep, updateDevice: keep } as unknown as IdentityService;
  const found = new RouteTable().match('PATCH', path) ?? assert.fail('no route');
  const { method, toRequest } = found.route;
  const request = getMethod(method).input.fromJson(toRequest({ ...found.path, ...body }));
  const context = { caller, address: '' };
  await new IdentityGateway(service, CLOCK).call(method as IdentityMethod, request, context);
  return requests[0] ?? assert.fail('nothing was asked');
}

describe('the identity port for gateways', () => {
  it('changes one privacy setting without affecting the other', async () => {
    const me = '/v1/users/me';
    const cases: readonly (readonly [object, unknown])[] = [
      [{ privacy: { lastSeen: 'none' } }, { lastSeen: 'none' }],
      [{ privacy: { reads: 'none' } }, { reads: 'none' }],
      [{ privacy: { reads: null } }, { reads: null }],
      [{ privacy: { reads: 'all', lastSeen: null } }, { reads: 'all', lastSeen: null }],
      [{ privacy: null }, null],
      [{ user: { privacy: { lastSeen: 'none' } } }, { lastSeen: 'none' }],
      [{ user: { privacy: { lastSeen: 'none' } }, updateMask: ['privacy'] }, { lastSeen: 'none' }],
    ];
    for (const [body, privacy] of cases)
      assert.deepEqual((await capturePatchRequest(me, body))[0], { privacy }, JSON.stringify(body));
    assert.deepEqual((await capturePatchRequest(me, { statusText: 'x' }))[0], { statusText: 'x' });
    await assert.rejects(capturePatchRequest(me, { privacy: { seen: 'none' } }), /unknown-field/);
  });

  it('treats If-Match: * as matching any version, for users and devices', async () => {
    const device = `/v1/devices/${caller.deviceId}`;
    const change = { name: 'x' };
    assert.deepEqual(
      (await capturePatchRequest(device, { ...change, ifMatch: '*' }))[2],
      undefined,
    );
    assert.deepEqual((await capturePatchRequest(device, { ...change, ifMatch: '"v2"' }))[2], 'v2');
    const text = { statusText: 'x' };
    assert.deepEqual(
      (await capturePatchRequest('/v1/users/me', { ...text, ifMatch: '*' }))[1],
      undefined,
    );
    assert.deepEqual(
      (await capturePatchRequest('/v1/users/me', { ...text, ifMatch: 'v2' }))[1],
      'v2',
    );
    assert.deepEqual(
      (await capturePatchRequest('/v1/users/me', { ...text, ifMatch: '""' }))[1],
      '',
    );
  });

  it('tells gateways which users hide their read receipts', async () => {
    const [open, hidden] = [newRawId(1), newRawId(2)];
    const findHidingReads = async (userIds: readonly UserId[]): Promise<readonly UserId[]> =>
      userIds.filter((id) => id === encodeId('usr', hidden));
    const gateway = new IdentityGateway({ findHidingReads } as unknown as IdentityService, CLOCK);
    assert.deepEqual(await gateway.findHidingReads([open, hidden]), [hidden]);
  });
});
