import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { after, before, describe, it } from 'mocha';
import type { ModeratedMessage } from '../../../api/routines/routine.ts';
import { BUILT_IN, newApplicationUser } from '../../../core/rules/application.ts';
import { ParleyError } from '../../../core/errors.ts';
import { encodeId } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { UNCHANGED_BUILT_IN } from '../../accounts/applications/application-table.ts';
import { listen } from '../../push/testing/fake-service.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { Secret } from '../../../platform/system/secret.ts';
import { CONFIG_TABLE } from '../../../platform/config/config-table.ts';
import { SendHooks } from './send-hooks.ts';

type Options = ConstructorParameters<typeof SendHooks>[0];

const SHOP = 7;

describe('SendHooks', () => {
  const receiver = createServer((request, response) => {
    if (request.url === '/down') response.destroy();
    else response.end(JSON.stringify({ action: request.url === '/reject' ? 'reject' : 'refuse' }));
  });
  let url = '';
  before(async () => {
    url = `http://127.0.0.1:${await listen(receiver)}/`;
  });
  after(() => {
    receiver.closeAllConnections();
    receiver.close();
  });

  /** Returns `refuse` if a hook received the reaction. */
  async function moderate(
    id: number,
    config: Partial<Options['config']>,
    ids?: Partial<Options['ids']>,
  ): Promise<string> {
    const sendHook = { url, secret: 'secret', timeoutMs: 30_000, onFailure: 'reject' } as const;
    const hooks = new SendHooks({
      config: {
        sendHookContent: CONFIG_TABLE.sendHookContent.default,
        sendHookUnanswered: CONFIG_TABLE.sendHookUnanswered.default,
        ...{ sendHookUrl: url, sendHookSecret: new Secret('secret'), sendHookTimeoutMs: 30_000 },
        webhookPrivate: 'on',
        ...config,
      },
      applications: {
        get: () => ({ ...UNCHANGED_BUILT_IN, id, ...(id === SHOP && { sendHook }) }),
      },
      ids: {
        getCachedUsers: () => undefined,
        resolveUsers: async () => new Map(),
        findConversation: async () => undefined,
        ...ids,
      },
      ...{ clock: REAL_CLOCK, timers: REAL_TIMERS, log: NOOP_LOGGER },
    });
    const message: ModeratedMessage = {
      kind: 'reaction',
      senderUserId: encodeId('usr', newApplicationUser(id, 1)),
      ...{ conversationId: 'cnv_a', clientMessageId: '0f3c', text: '👍' },
      ...{ fallback: '', body: {}, links: [], attachments: [] },
    };
    return (await hooks.moderate(message)).is;
  }

  it("sends every kind of content to the server's hook, unless it opts out", async () => {
    assert.equal(await moderate(BUILT_IN, {}), 'refuse');
    assert.equal(await moderate(BUILT_IN, { sendHookContent: 'messages' }), 'allow');
  });

  it("defers content while the server's hook is down, unless it opts out", async () => {
    const down = { sendHookUrl: `${url}down`, sendHookContent: 'all' } as const;
    assert.equal(await moderate(BUILT_IN, down), 'later');
    assert.equal(await moderate(BUILT_IN, { ...down, sendHookUnanswered: 'send' }), 'allow');
  });

  it("gives the server's hook one second, and accepts its reject", async () => {
    assert.equal(CONFIG_TABLE.sendHookTimeoutMs.default, 1_000);
    assert.equal(await moderate(BUILT_IN, { sendHookUrl: `${url}reject` }), 'refuse');
  });

  it("applies the address rules only to an application's hook", async () => {
    assert.equal(await moderate(SHOP, { webhookPrivate: 'on' }), 'refuse');
    assert.equal(await moderate(SHOP, { webhookPrivate: 'off' }), 'later');
    assert.equal(await moderate(BUILT_IN, { webhookPrivate: 'off' }), 'refuse');
  });

  it("still calls the server's hook without a database", async () => {
    const ids = {
      resolveUsers: () => Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'down')),
      findConversation: async () => undefined,
    };
    assert.equal(await moderate(BUILT_IN, {}, ids), 'refuse');
    assert.equal(await moderate(SHOP, {}, ids), 'later');
  });
});
