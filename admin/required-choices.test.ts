import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ModerationService } from './moderation-service.ts';
import { SetupService } from './setup-service.ts';

describe('an omitted choice', () => {
  it('does not make a member the owner', async () => {
    const request = { conversationId: '', userId: '', role: '' };
    await assert.rejects(
      new ModerationService({} as never).setGroupRole(request),
      /role is required/,
    );
  });

  it('does not open sign-up to everyone', async () => {
    const service = new SetupService({
      settings: { live: { config: {}, origins: { signup: 'default' } } },
      accounts: () => ({ setup: { isValidCode: async () => true } }),
    } as never);
    await assert.rejects(service.completeSetup({ signup: '' } as never, ''), /signup is required/);
  });
});
