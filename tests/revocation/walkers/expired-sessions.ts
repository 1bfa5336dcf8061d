/** Which devices the push worker reaches after their session has expired. */
import { randomUUID } from 'node:crypto';
import { toUuid } from '../../../platform/database/rows.ts';
import type { Caller } from '../../../services/accounts/identity/contract.ts';
import type { PushTables } from '../../../services/push/push-tables.ts';
import { toCaller, type Node } from '../../system/accounts/identity-fixture.ts';
import { CLIENT_ORIGIN, PASSWORD } from '../../system/accounts/identity-setup.ts';
import type { Effect } from '../table.ts';
import type { Walker } from '../walker.ts';

/** The node's clock must match the database's. */
export interface PushContext extends Node {
  readonly tables: PushTables;
}

interface Phone {
  readonly caller: Caller;
  logIn(device?: { deviceId: string }): Promise<Caller>;
  expire(): Promise<unknown>;
  probe(sessions: 'active' | 'expired'): Promise<Effect>;
}

const NOTICE = 'Push that asks for a new sign-in';

export async function registerPhone({ identity, stores, tables }: PushContext): Promise<Phone> {
  const login = { username: randomUUID(), password: PASSWORD };
  const caller = toCaller((await identity.signUp(login, { address: '' })).tokens);
  await identity.updateDevice(caller, caller.deviceId, {
    push: { provider: 'fcm', token: login.username },
  });
  const text = `update sessions set refresh_expires_at = now() - interval '2 days' where session_id = $1`;
  return {
    caller,
    logIn: async (device) =>
      toCaller((await identity.logIn({ ...login, device: device ?? {} }, CLIENT_ORIGIN)).tokens),
    expire: () => stores.database.query({ name: '', text }, [toUuid('ses', caller.sessionId)]),
    probe: async (sessions) =>
      (await tables.people([toUuid('usr', caller.userId)], sessions)).size > 0 ? 'keeps' : 'ends',
  };
}

const AFTER_EXPIRY: Record<string, (phone: Phone, node: Node) => Promise<unknown>> = {
  'Sign-out': ({ caller }, { identity }) => identity.revokeSession(caller, 'current'),
  'Password change': async (phone, { identity }) =>
    identity.changePassword(await phone.logIn(), {
      oldPassword: PASSWORD,
      newPassword: 'a new long one',
    }),
  'Device removal': async (phone, { identity }) =>
    identity.removeDevice(await phone.logIn(), phone.caller.deviceId),
  'Sign-in on the device': (phone) => phone.logIn({ deviceId: phone.caller.deviceId }),
  'Sign-in elsewhere': (phone) => phone.logIn(),
};

export const EXPIRY_WALKERS: readonly Walker<PushContext>[] = [
  {
    event: 'Session expiry',
    rows: ['Pushes about messages'],
    async prepare(context) {
      const phone = await registerPhone(context);
      return {
        probes: { 'Pushes about messages': () => phone.probe('active') },
        trigger: () => phone.expire(),
      };
    },
  },
  ...Object.entries(AFTER_EXPIRY).map(
    ([event, trigger]): Walker<PushContext> => ({
      event,
      rows: [NOTICE],
      async prepare(context) {
        const phone = await registerPhone(context);
        await phone.expire();
        return {
          probes: { [NOTICE]: () => phone.probe('expired') },
          trigger: () => trigger(phone, context),
        };
      },
    }),
  ),
];
