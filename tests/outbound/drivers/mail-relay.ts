/** The real mailer, and a mail server that refuses to relay to the bad items. */
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { startMockSmtp } from '../../../core/testing/mock-smtp.ts';
import { SmtpMailer } from '../../../services/accounts/identity/sign-in/smtp-mailer.ts';
import type { Mailer } from '../../../services/accounts/identity/sign-in/email.ts';
import type { Scenario } from '../failure-contract.ts';

interface MailRelay extends Mailer {
  readonly received: ReadonlySet<string>;
  /** Repeats `step` until it starts no more emails. */
  drain(step: () => Promise<void>): Promise<void>;
  stop(): void;
}

export async function startMailRelay(scenario: Scenario): Promise<MailRelay> {
  const received = new Set<string>();
  const server = await startMockSmtp({
    isDown: () => scenario.isDown,
    refuse: (item) => (scenario.badItems.has(item) ? '554 5.7.1 Relay access denied' : undefined),
    onMail: (item) => received.add(item),
  });
  const settings = { url: server.url, from: 'chat@example.org', publicUrl: 'https://chat.example' };
  const mailer = new SmtpMailer(settings, NOOP_LOGGER);
  const started: Promise<void>[] = [];
  return {
    received,
    send(email) {
      const sending = mailer.send(email);
      started.push(sending);
      return sending;
    },
    async drain(step) {
      do {
        await Promise.allSettled(started.splice(0));
        await step();
      } while (started.length > 0);
    },
    stop: () => server.stop(),
  };
}
