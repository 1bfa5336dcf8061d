import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { trackNotification } from '../status/shown-notifications.ts';
import { cleanUpEndedSession, signOutAndWipe } from './end-session.ts';

describe('ending a session', () => {
  let steps: string[];
  const step = (name: string) => async (): Promise<void> => void steps.push(name);
  const fail = (): Promise<void> => Promise.reject(new Error('storage is broken'));
  beforeEach(() => {
    steps = [];
    const close = (): void => void steps.push('close notification');
    trackNotification({ tag: 'cnv_1', close } as Notification);
  });

  it('removes the tokens and reports the problem if the wipe fails', async () => {
    const problem = await signOutAndWipe({ signOut: fail }, { signOut: step('remove tokens') });
    assert.equal(problem, 'WIPE_FAILED');
    assert.deepEqual(steps, ['remove tokens', 'close notification']);
  });

  for (const [scope, isComplete, expected] of [
    ['cache', true, [undefined]],
    ['cache', false, ['WIPE_FAILED']],
    ['all', true, ['erased', undefined]],
  ] as const)
    it(`reports a ${isComplete ? 'complete' : 'failed'} wipe with the scope ${scope}`, async () => {
      let emit: (event: never) => void;
      const client: Parameters<typeof cleanUpEndedSession>[0] = {
        on: (_name, fn) => {
          emit = fn;
          return () => undefined;
        },
        stop: async () => emit({ scope, isComplete } as never),
      };
      const problem = await cleanUpEndedSession(client, () => steps.push('erased'));
      assert.deepEqual([...steps, problem], ['close notification', ...expected]);
    });
});
