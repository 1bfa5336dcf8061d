/** A real mail server on loopback with readable mailboxes. A test file that uses it needs `@requires postfix openssl root`. */
import { waitFor } from '../../core/testing/wait-for.ts';
import { PostfixUnderTest } from './postfix-under-test.ts';

export interface ReceivedMail {
  readonly to: string;
  /** The raw header lines. */
  readonly headers: string;
  readonly text: string;
}

const LIFETIME_S = 1800;

export class MailServer {
  readonly #postfix: PostfixUnderTest<'smtp'>;

  /** The server accepts mail for `NAME@example.org` only if `mailboxes` contains the name. */
  constructor(mailboxes: readonly string[]) {
    const known = mailboxes.map((name) => `${name}=yes`).join(',');
    const smtp = [`local_recipient_maps=inline:{${known}}`];
    this.#postfix = new PostfixUnderTest({ smtp }, LIFETIME_S);
  }

  /** The settings for a Parley server, which also needs PARLEY_PUBLIC_URL. Available after `start`. */
  get settings(): Readonly<Record<string, string>> {
    return {
      PARLEY_SMTP_URL: `smtp://${this.#postfix.getAddress('smtp')}`,
      PARLEY_MAIL_FROM: 'Parley <chat@chat.example>',
    };
  }

  start(): Promise<void> {
    return this.#postfix.start();
  }

  stop(): Promise<void> {
    return this.#postfix.remove();
  }

  /** Returns the accepted mail, oldest first. Without an address, returns the mail of all mailboxes. */
  read(address?: string): readonly ReceivedMail[] {
    const all = this.#postfix.readMessages().map(({ to, content }) => {
      const end = content.indexOf('\n\n');
      const headers = content.slice(0, end);
      return { to, headers, text: decodeBody(headers, content.slice(end + 2)) };
    });
    return all.filter(({ to }) => address === undefined || to === address);
  }

  /** Returns the first link in the newest mail to this address. */
  async waitForLink(address: string): Promise<URL> {
    const findLink = (): string | undefined =>
      /https?:\/\/\S+/.exec(this.read(address).at(-1)?.text ?? '')?.[0];
    return new URL(await waitFor(findLink, `a link for ${address}`));
  }
}

function decodeBody(headers: string, body: string): string {
  if (/^content-transfer-encoding: base64/im.test(headers))
    return Buffer.from(body, 'base64').toString();
  if (!/^content-transfer-encoding: quoted-printable/im.test(headers)) return body;
  const escaped = body.replaceAll('=\n', '').replaceAll('%', '%25');
  return decodeURIComponent(escaped.replaceAll('=', '%'));
}
