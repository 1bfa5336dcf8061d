/** External dependencies of sign-in: the SSO provider and the mail server. Each is loaded only if it is configured. */
import type { Clock } from '../../core/clock.ts';
import type { Logger } from '../../core/observe.ts';
import type { OpenIdProvider } from '../../services/identity/adapters/open-id.ts';
import type { SmtpMailer } from '../../services/identity/adapters/smtp-mailer.ts';
import type { Config } from '../config/config-table.ts';

export async function loadOidcProvider(
  config: Config,
  log: Logger,
  clock: Clock,
): Promise<OpenIdProvider | undefined> {
  const { oidcIssuer: issuer, oidcClientId: clientId, oidcGroupsClaim: groupsClaim } = config;
  if (issuer === '') return undefined;
  const adapter = await import('../../services/identity/adapters/open-id.ts');
  const clientSecret = config.oidcClientSecret.reveal();
  const { oidcClientAuth: clientAuth, oidcTrustedEmailDomains: trustedEmailDomains } = config;
  const settings = { issuer, clientId, clientSecret, clientAuth, groupsClaim, trustedEmailDomains };
  return new adapter.OpenIdProvider(settings, log, clock);
}

export async function loadMailer(config: Config, log: Logger): Promise<SmtpMailer | undefined> {
  if (config.smtpUrl.isEmpty()) return undefined;
  const adapter = await import('../../services/identity/adapters/smtp-mailer.ts');
  const { smtpUrl, mailFrom: from, publicUrl } = config;
  return new adapter.SmtpMailer({ url: smtpUrl.reveal(), from, publicUrl }, log);
}
