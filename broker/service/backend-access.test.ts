import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { BUILT_IN } from '../../core/rules/application.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { encodeId } from '../../core/ids.ts';
import { deriveKeyedGroup, getSystemUser } from '../../core/rules/system-user.ts';
import { Shard } from '../conversation/test-kit.ts';
import { openReadable } from './access.ts';

const [SHOP, CLINIC] = [7, 8];

describe("an application's system user", () => {
  it('reads only the conversations of its own application', async () => {
    const shard = new Shard();
    shard.settings({});
    const key = deriveKeyedGroup('k', SHOP);
    const header = { kind: COMMAND_KIND.upsertGroup, timeMs: 0, key, caller: getSystemUser(SHOP) };
    shard.apply(encodeCommand({ ...header, applicationKey: 'k', settings: {}, members: [] }));
    const reads = {
      getShard: () => 0,
      readIndex: async () => 0,
      loadConversation: async () => shard.machine.view(key),
      isQuarantined: () => false,
    };
    const openAs = (application: number) =>
      openReadable(
        { reads, caller: { user: getSystemUser(application) } } as never,
        encodeId('cnv', key),
      );
    assert.equal((await openAs(SHOP))?.first, 1);
    for (const other of [CLINIC, BUILT_IN])
      await assert.rejects(openAs(other), { reason: 'CONVERSATION_UNKNOWN' });
  });
});
