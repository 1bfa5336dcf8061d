import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, ClientFixture } from '../../test/client-fixture.ts';
import { getEngine } from '../client.ts';
import { saveNotificationLanguage, SyncedSettings } from './notification-settings.ts';

describe('the language of pushes and emails', () => {
  for (const isOpen of [false, true])
    it(`is saved once if it differs, ${isOpen ? 'with' : 'without'} open settings`, async () => {
      const fixture = new ClientFixture();
      const { client } = await fixture.startDevice(ANA);
      const updates: object[] = [];
      // The response never has the new language, as if another device had changed it back.
      const call = async (method: string, request: object): Promise<object> => {
        if (method === 'Notifications.UpdateSettings') updates.push(request);
        return {};
      };
      Object.assign(client, { call });
      const opened = isOpen ? new SyncedSettings(client, getEngine(client).host) : undefined;
      opened?.start(() => undefined);
      saveNotificationLanguage(client, 'en', opened);
      saveNotificationLanguage(client, 'ja', opened);
      await fixture.advance(1_000);
      assert.deepEqual(updates, [{ emailLanguage: 'ja' }]);
    });
});
