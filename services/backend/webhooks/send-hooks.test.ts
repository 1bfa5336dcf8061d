import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { BUILT_IN, newApplicationUser } from '../../../core/rules/application.ts';
import { encodeId } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { deriveKeyedGroup } from '../../../core/rules/system-user.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { DetailsAnswer } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import { UNCHANGED_BUILT_IN } from '../../accounts/applications/application-table.ts';
import { IdResolver } from '../../accounts/applications/id-resolver.ts';
import { Secret } from '../../../platform/system/secret.ts';
import { SendHooks } from './send-hooks.ts';

const createUserId = (): string => encodeId('usr', newApplicationUser(BUILT_IN, 1));

/** The conversation belongs to the workspace, so a message is allowed without a request once its lookups succeed. */
function setUp() {
  const founderUserIds = [createUserId()];
  const time = new VirtualTime();
  const [customer, conversationId] = [
    createUserId(),
    encodeId('cnv', deriveKeyedGroup('group', BUILT_IN)),
  ];
  const state = { isHanging: false, queries: 0, reads: 0 };
  const details = { application: BUILT_IN, key: '', founderUserIds, conversation: {} };
  const ids = new IdResolver({
    findAccounts: async () => {
      state.queries++;
      if (state.isHanging) await new Promise(() => undefined);
      return [{ userId: customer, external: { id: 'customer' } }];
    },
    readDetails: async () => {
      state.reads++;
      return details as unknown as Plain<DetailsAnswer>;
    },
    clock: time,
  });
  const sendHook = {
    url: 'https://hook.invalid/',
    secret: 'secret',
    timeoutMs: 1,
    onFailure: 'reject',
  } as const;
  const hooks = new SendHooks({
    config: {
      sendHookUrl: '',
      sendHookSecret: new Secret(''),
      sendHookTimeoutMs: 1,
      sendHookContent: 'all',
      sendHookUnanswered: 'send',
      webhookPrivate: 'off',
    },
    applications: { get: () => ({ ...UNCHANGED_BUILT_IN, sendHook }) },
    ids,
    clock: time,
    timers: time,
    log: NOOP_LOGGER,
  });
  /** Returns `waiting` if the verdict needs time to pass. */
  const moderate = (senderUserId = customer): Promise<string> =>
    Promise.race([
      hooks
        .moderate({
          kind: 'message',
          senderUserId,
          conversationId,
          clientMessageId: '',
          text: '',
          fallback: '',
          body: {},
          links: [],
          attachments: [],
        })
        .then(({ is }) => is),
      new Promise<string>((resolve) => void setImmediate(resolve, 'waiting')),
    ]);
  return { time, state, moderate };
}

describe("a send hook's lookups", () => {
  it('use expired IDs while the database hangs, and refresh them once', async () => {
    const { time, state, moderate } = setUp();
    assert.equal(await moderate(), 'allow');
    await time.advance(60_000);
    state.isHanging = true;
    assert.deepEqual([await moderate(), await moderate(), state.queries], ['allow', 'allow', 2]);
  });

  it('pause after a timeout', async () => {
    const { time, state, moderate } = setUp();
    state.isHanging = true;
    assert.equal(await moderate(), 'waiting');
    await time.advance(1_000);
    assert.deepEqual([await moderate(createUserId()), state.queries], ['later', 1]);
    state.isHanging = false;
    await time.advance(5_000);
    assert.equal(await moderate(), 'allow');
  });

  it('share one read', async () => {
    const { state, moderate } = setUp();
    await Promise.all([moderate(), moderate()]);
    await moderate();
    assert.equal(state.reads, 1);
  });
});
