/** External dependencies of sign-in: the SSO provider, the mail server and the application's JWT keys. Each is optional. */
import type { Clock } from '../../../core/clock.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { ApplicationDirectory } from '../applications/contract.ts';
import type { OpenIdProvider } from '../identity/sign-in/sso/open-id.ts';
import type { SmtpMailer } from '../identity/sign-in/smtp-mailer.ts';
import { ApplicationVerifiers } from '../identity/app-users/application-verifiers.ts';
import { REAL_NETWORK } from '../../../platform/outbound/public-address.ts';
import { PublicFetch } from '../../../platform/outbound/public-fetch.ts';
import type { Config } from '../../../platform/config/config-table.ts';
import { readBuiltInJwt } from '../../../platform/config/sign-in-settings.ts';

export async function loadOidcProvider(
  config: Config,
  log: Logger,
  clock: Clock,
): Promise<OpenIdProvider | undefined> {
  const { oidcIssuer: issuer, oidcClientId: clientId, oidcGroupsClaim: groupsClaim } = config;
  if (issuer === '') return undefined;
  const adapter = await import('../identity/sign-in/sso/open-id.ts');
  const clientSecret = config.oidcClientSecret.reveal();
  const { oidcClientAuth: clientAuth, oidcTrustedEmailDomains: trustedEmailDomains } = config;
  const settings = { issuer, clientId, clientSecret, clientAuth, groupsClaim, trustedEmailDomains };
  const isOnline = config.oidcCheckIntervalMs === 0;
  return new adapter.OpenIdProvider({ ...settings, isOnline }, log, clock);
}

export function createJwtVerifiers(
  {
    config,
    clock,
    applications,
  }: {
    readonly config: Config;
    readonly clock: Clock;
    readonly applications: ApplicationDirectory;
  },
  stopping: AbortSignal,
): ApplicationVerifiers {
  const configured = readBuiltInJwt(config);
  const allowsPrivate = config.webhookPrivate === 'on';
  const fetcher = new PublicFetch({
    ...REAL_NETWORK,
    allowsPrivate,
    setting: 'PARLEY_WEBHOOK_PRIVATE',
  });
  stopping.addEventListener('abort', () => fetcher.stop());
  return new ApplicationVerifiers({ applications, configured, fetcher, clock });
}

export async function loadMailer(config: Config, log: Logger): Promise<SmtpMailer | undefined> {
  if (config.smtpUrl.isEmpty()) return undefined;
  const adapter = await import('../identity/sign-in/smtp-mailer.ts');
  const { smtpUrl, mailFrom: from, publicUrl, cleartextHosts } = config;
  return new adapter.SmtpMailer({ url: smtpUrl.reveal(), from, publicUrl, cleartextHosts }, log);
}
