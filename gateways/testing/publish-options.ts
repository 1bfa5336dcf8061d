/** Runs Broker.Publish on a gateway's stores, for a token that can reach everything. */
import { UnaryCalls } from '../../api/runtime/unary-calls.ts';
import type { PublishOptions } from '../grpc/publish.ts';
import type { Gateway } from '../live/gateway.ts';

export function createPublishOptions({
  stores,
  users,
  surroundings,
  runner,
}: Pick<Gateway, 'stores' | 'users' | 'surroundings' | 'runner'>): PublishOptions {
  const calls = new UnaryCalls(runner, surroundings);
  return {
    ...{ stores, users, surroundings },
    runRoutine: (routine) => calls.runRoutine(routine, { caller: undefined, address: '' }),
    senders: { isDisabled: (_user, done) => done(false), isCached: () => true },
    access: {
      allowsSend: () => true,
      allowsFiles: () => Promise.resolve(true),
      hasConversation: () => Promise.resolve(true),
      resolveSend: () => Promise.reject(new Error('unused')),
    },
  };
}
