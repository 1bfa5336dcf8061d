/** `pairs --application`: compares the users of an application without grants with workspace users, on one server. */
import { createUsers, mapParallel, type Account } from '../../tests/harness/users/accounts.ts';
import { createApplication, openAdmin, signInUsers, type Api } from '../load/applications.ts';
import { runLoads, type Measurements } from '../load/fleet.ts';
import type { SendLoad } from '../load/load.ts';
import { computeMedians } from '../compare/medians.ts';
import type { BenchOptions, Report } from '../options.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

export async function runApplicationPairs(
  server: ServerUnderLoad,
  options: BenchOptions,
  buildLoads: (users: readonly Account[]) => SendLoad[],
): Promise<Report> {
  const backend = await createApplication(server, await openAdmin(server), 'pairs');
  const confined = buildLoads(await signInUsers(backend, options.pairs * 2));
  await createDirectConversations(backend, confined);
  const unconfined = buildLoads(await createUsers(server.url, 'pair', options.pairs * 2));
  const measure = (loads: readonly SendLoad[]): Promise<Measurements> =>
    runLoads(server, loads, { warmSeconds: options.warm, seconds: options.seconds });
  const turns = [];
  for (let i = 0; i < options.turns; i++) {
    // The order alternates, because the server slows down as it stores more.
    const first = await measure(i % 2 === 0 ? unconfined : confined);
    const second = await measure(i % 2 === 0 ? confined : unconfined);
    const [workspace, application] = i % 2 === 0 ? [first, second] : [second, first];
    const getRatio = (field: 'sendsPerSecond' | 'serverCpuUsPerSend'): number =>
      Number((application[field] / workspace[field]).toFixed(3));
    turns.push({
      sendsRatio: getRatio('sendsPerSecond'),
      cpuRatio: getRatio('serverCpuUsPerSend'),
      workspace,
      application,
    });
  }
  return {
    sendsRatios: turns.map(({ sendsRatio }) => sendsRatio),
    cpuRatios: turns.map(({ cpuRatio }) => cpuRatio),
    ...(computeMedians(turns) as Report),
  };
}

async function createDirectConversations(backend: Api, loads: readonly SendLoad[]): Promise<void> {
  const pairs = loads.flatMap(({ users, senders }) =>
    senders.flatMap(({ user, targets }) =>
      targets.map((target) => [
        `parley:${users[user]?.userId}`,
        target.replace('direct:', 'parley:'),
      ]),
    ),
  );
  await mapParallel(pairs.length, (i) => backend('conversations:direct', { users: pairs[i] }));
}
