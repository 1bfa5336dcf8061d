/** What a company's phone depends on besides its server: mail, an identity provider and an authenticator app. */
import assert from 'node:assert/strict';
import { TOTP } from 'otpauth';
import { FormBrowser } from '../../sso/test-provider.ts';
import { Inbox } from '../../harness/peers/inbox.ts';
import { SsoProvider } from '../../sso/sso-provider.ts';

export class CompanyServices {
  readonly inbox: Inbox = new Inbox();
  readonly provider: SsoProvider = new SsoProvider();

  async start(): Promise<void> {
    await Promise.all([this.inbox.start(), this.provider.start()]);
  }

  async stop(): Promise<void> {
    await Promise.all([this.inbox.stop(), this.provider.stop()]);
  }

  /** Signs in at the provider, and returns the link on the page that the provider redirects to. */
  async signIn(pageUrl: string, login: string): Promise<string> {
    const { body } = await new FormBrowser().open(await this.provider.signIn(pageUrl, login));
    return /href="([^"]+)"/.exec(body)?.[1]?.replaceAll('&amp;', '&') ?? assert.fail(body);
  }

  generateCode(setupLink: string): string {
    return new TOTP({ secret: new URL(setupLink).searchParams.get('secret') ?? '' }).generate();
  }
}
