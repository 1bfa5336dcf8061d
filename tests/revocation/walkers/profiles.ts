/** Facts that Parley copies from an application's backend. */
import { signAppJwt } from '../../system/server-api/app-jwt.ts';
import type { Json } from '../deployment.ts';
import { newUsername, type Scenario } from '../subject.ts';
import { toEffect, type Walk, type Walker } from '../walker.ts';

const ROW = "Application user's name, photo and role";
const OLD = { name: 'Ida', avatarUrl: 'https://shop.example/1.png', role: 'user' };
const NEW = { name: 'Ida Berg', avatarUrl: 'https://shop.example/2.png', role: 'seller' };

export const PROFILE_WALKERS: readonly Walker<Scenario>[] = [
  {
    event: 'UpsertUser',
    rows: [ROW],
    prepare: (scenario) =>
      copyProfile(scenario, (id) =>
        scenario.eventNode.call(`PUT /v1/server/users/${id}`, scenario.deployment.adminToken, NEW),
      ),
  },
  {
    event: 'Sign-in with a newer JWT',
    rows: [ROW],
    prepare: (scenario) => copyProfile(scenario, (id) => exchangeJwt(scenario, id, NEW)),
  },
];

async function copyProfile(
  scenario: Scenario,
  change: (id: string) => Promise<Json>,
): Promise<Walk> {
  const id = newUsername();
  await exchangeJwt(scenario, id, OLD);
  const format = ({ name, avatarUrl, role }: Json): string =>
    JSON.stringify([name, avatarUrl, role]);
  const read = (): Promise<Json> =>
    scenario.useNode.call(`GET /v1/server/users/${id}`, scenario.deployment.adminToken);
  return {
    probes: { [ROW]: async () => toEffect(format(await read()), format(OLD), format(NEW)) },
    trigger: () => change(id),
  };
}

async function exchangeJwt(
  { eventNode }: Scenario,
  id: string,
  profile: typeof OLD,
): Promise<Json> {
  const token = await signAppJwt(id, { ...profile, picture: profile.avatarUrl });
  return eventNode.call('POST /v1/auth/exchange', '', { token });
}
