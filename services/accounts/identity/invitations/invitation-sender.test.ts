import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../../core/testing/virtual-time.ts';
import { InvitationSender } from './invitation-sender.ts';
import { MailError } from '../sign-in/email.ts';

describe('the invitation sender', () => {
  it('slows down for a mail server that accepts one email in two seconds', async () => {
    const timers = new VirtualTime();
    let [sent, throttled, nextMs] = [0, 0, 0];
    const mailNext = async (): Promise<'sent' | MailError> => {
      if (timers.nowMs() < nextMs) {
        throttled++;
        return new MailError('throttled', '454 Throttling failure');
      }
      nextMs = timers.nowMs() + 2000;
      sent++;
      return 'sent';
    };
    const claims = { adoptOldEntry: async () => undefined };
    const [job] = new InvitationSender({
      timers,
      clock: timers,
      log: NOOP_LOGGER,
      probe: { whenExists: () => (fire) => timers.every(1000, fire) },
      accounts: { requireOpen: () => ({ administration: { claims, invitations: { mailNext } } }) },
    }).jobs;
    job?.start();
    await timers.advance(300_000);
    await job?.stop();
    assert.ok(sent > 75 && throttled < sent / 10, `${sent} sent, ${throttled} throttled`);
  });
});
