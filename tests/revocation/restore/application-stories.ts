/** Stories in which an application's backend ends access, or loses its own. */
import assert from 'node:assert/strict';
import { waitForSuccess } from '../../../core/testing/wait-for.ts';
import { createJwtSettings, signAppJwt } from '../../system/server-api/app-jwt.ts';
import type { Api, Json } from '../deployment.ts';
import { newUsername, type Session } from '../subject.ts';
import { decide, isAllowed, listItems, requestProbe } from './access-probes.ts';
import type { Application, Cast, Step, Story } from './cast.ts';

/** An application's backend and one of its users, who has sent a message to `order`. */
interface Customer {
  readonly user: string;
  readonly session: Session;
  readonly order: string;
  readonly sequence: number;
  /** The path is relative to `/v1/server`. */
  call(method: string, path: string, body?: object): Promise<Json>;
}

export async function createApplication(cast: Cast): Promise<Application> {
  const name = newUsername();
  // A new cluster accepts applications once every shard has reached the newest feature level.
  await waitForSuccess(() => cast.callAdmin('CreateApplication', { name }));
  const request = { name, application: name, scopes: ['server', 'moderate'] };
  const { text, tokenId } = cast.keepServiceToken(await cast.callAdmin('CreateToken', request));
  await cast.api.call('PATCH /v1/server/application', text, { jwt: createJwtSettings(name) });
  const order = await cast.api.call('PUT /v1/server/conversations/order', text, {});
  return { name, token: text, tokenId, order: cast.keepConversation('order', order) };
}

export async function createCustomer(cast: Cast, application: Application): Promise<Customer> {
  const { name, token, order } = application;
  const call: Customer['call'] = (method, path, body) =>
    cast.api.call(`${method} /v1/server${path}`, token, body);
  const user = newUsername();
  await call('PUT', `/users/${user}`, {});
  await call('POST', `/conversations/order/members:upsert`, { members: [{ user }] });
  const device = { refreshable: true, device: 'phone' };
  const session = (await call('POST', `/users/${user}/tokens`, device)) as unknown as Session;
  const exchange = { application: name, token: await signAppJwt(user, { aud: name }) };
  cast.keep('JWT', requestProbe('POST /v1/auth/exchange', exchange));
  return { user, session, order, sequence: await cast.send(session, order), call };
}

function affectCustomer(
  name: string,
  ...steps: ((customer: Customer) => Promise<unknown>)[]
): Story {
  const begin = async (cast: Cast): Promise<Step[]> => {
    const customer = await createCustomer(cast, cast.stage.application);
    return steps.map((step) => () => step(customer));
  };
  return { name, begin };
}

const ban = ({ call, user }: Customer): Promise<Json> =>
  call('PUT', `/conversations/order/bans/${user}`, {});

/** No backup has the user or a new conversation, so the probe creates both again under the same names, as a backend would. */
function banNewcomer(name: string, chooseKey: () => string): Story {
  const run = async (cast: Cast): Promise<void> => {
    const { token } = cast.stage.application;
    const [user, path] = [newUsername(), `/v1/server/conversations/${chooseKey()}`];
    const join = async (api: Api): Promise<string[]> => {
      await decide(api, `PUT /v1/server/users/${user}`, token, {});
      const response = await decide(api, `PUT ${path}`, token, { members: [{ user }] });
      return isAllowed(response) ? ['can be added'] : [];
    };
    assert.deepEqual(await join(cast.api), ['can be added']);
    await cast.api.call(`PUT ${path}/bans/${user}`, token, {});
    cast.keep('external ID', join);
  };
  return { name, isSingleUse: true, begin: async (cast) => [() => run(cast)] };
}

export const APPLICATION_STORIES: readonly Story[] = [
  banNewcomer('New customer banned', () => 'order'),
  banNewcomer('New customer banned from a new conversation', newUsername),
  affectCustomer('Customer removed', ({ call, user }) =>
    call('POST', `/conversations/order/members:remove`, { users: [user] }),
  ),
  affectCustomer('Customer muted', ({ call, user }) =>
    call('PUT', `/conversations/order/mutes/${user}`, { untilMs: Date.now() + 86_400_000 }),
  ),
  affectCustomer('Customer banned and unbanned', ban, ({ call, user }) =>
    call('DELETE', `/conversations/order/bans/${user}`),
  ),
  affectCustomer("Customer's tokens revoked", ({ call, user }) =>
    call('DELETE', `/users/${user}/tokens`),
  ),
  affectCustomer('Customer deleted', ({ call, user }) =>
    call('DELETE', `/users/${user}?deleteMessages=true`),
  ),
  affectCustomer("Customer's message deleted", ({ call, sequence }) =>
    call('DELETE', `/conversations/order/messages/${sequence}`),
  ),
  {
    name: 'Customer banned',
    async begin(cast) {
      const { token } = cast.stage.application;
      const customer = await createCustomer(cast, cast.stage.application);
      const line = `GET /v1/server/conversations/order/restrictions`;
      cast.keep('customer', async (api) =>
        listItems(await decide(api, line, token), 'restrictions').some(
          ({ userId, banned }) => userId === customer.session.userId && banned === true,
        )
          ? []
          : ['can be added again'],
      );
      return [() => ban(customer)];
    },
  },
  {
    name: 'Conversation deleted',
    async begin(cast) {
      const { user, session, call } = await createCustomer(cast, cast.stage.application);
      const created = await call('PUT', `/conversations/${user}`, { members: [{ user }] });
      const conversation = cast.keepConversation('conversation', created);
      await cast.send(session, conversation);
      return [() => call('DELETE', `/conversations/${user}`)];
    },
  },
  {
    name: 'Application token revoked',
    async begin(cast) {
      const { name } = cast.stage.application;
      const request = { name: 'spare', application: name, scopes: ['server'] };
      const { tokenId } = cast.keepServiceToken(await cast.callAdmin('CreateToken', request));
      return [() => cast.callAdmin('RevokeToken', { tokenId })];
    },
  },
  {
    name: 'Staff dismissed',
    async begin(cast) {
      const { name, token } = cast.stage.application;
      const { userId } = (await cast.createMember()).session;
      await cast.callAdmin('AdmitStaff', { name, user: userId });
      const line = `POST /v1/server/conversations/order/members:upsert`;
      await cast.api.call(line, token, { members: [{ user: `parley:${userId}` }] });
      return [() => cast.callAdmin('DismissStaff', { name, user: userId })];
    },
  },
  {
    name: 'Application deleted',
    async begin(cast) {
      const application = await createApplication(cast);
      await createCustomer(cast, application);
      return [() => cast.callAdmin('DeleteApplication', { name: application.name })];
    },
  },
];
