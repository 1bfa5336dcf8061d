/** Simulates a company's SSO provider by running a certified OpenID Connect provider locally, with its own sign-in pages. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer, type Server } from 'node:http';
import Provider from 'oidc-provider';

export interface Employee {
  readonly name: string;
  readonly groups?: readonly string[];
  readonly email?: string;
}

export class SsoProvider {
  /** Keyed by the name that users type on the provider's sign-in page. */
  readonly people: Map<string, Employee> = new Map();
  readonly #server: Server = createServer();
  issuer = '';

  /** The settings for a server whose users sign in through this provider. */
  get settings(): Readonly<Record<string, string>> {
    return {
      PARLEY_OIDC_ISSUER: this.issuer,
      PARLEY_OIDC_CLIENT_ID: 'parley',
      PARLEY_OIDC_CLIENT_SECRET: 'a secret of two',
      PARLEY_OIDC_NAME: 'Harbour & Sons',
    };
  }

  async start(port = 0): Promise<void> {
    this.#server.listen(port, '127.0.0.1');
    await once(this.#server, 'listening');
    this.issuer = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    const provider = new Provider(this.issuer, {
      clients: [
        {
          client_id: 'parley',
          client_secret: 'a secret of two',
          // Redirects to localhost may use any port.
          application_type: 'native',
          redirect_uris: ['http://localhost/sign-in'],
        },
      ],
      claims: {
        openid: ['sub'],
        profile: ['name', 'preferred_username', 'groups'],
        email: ['email', 'email_verified'],
      },
      findAccount: (_context, id) => ({
        accountId: id,
        claims: async () => ({
          sub: id,
          preferred_username: id,
          email_verified: true,
          ...this.people.get(id),
        }),
      }),
      cookies: { keys: ['of a test'] },
    });
    const answer = provider.callback();
    this.#server.on('request', (request, response) => void answer(request, response));
  }

  async stop(): Promise<void> {
    this.#server.closeAllConnections();
    if (!this.#server.listening) return;
    this.#server.close();
    await once(this.#server, 'close');
  }
}
