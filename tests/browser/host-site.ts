/** An application's own site on another origin than Parley: one bundled page, and a backend that issues tokens. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { build, type Rolldown } from 'vite';
import { ApplicationsFixture, type TestApplication } from '../system/applications/fixture.ts';

const PAGE = `<!doctype html><html lang="en"><title>Shop</title><meta name="viewport" content="width=device-width">
<body style="margin:0"><main id="root"></main><script type="module" src="/host-page.js"></script>`;

export const REACT_18: Record<string, string> = { react: 'react-18', 'react-dom': 'react-dom-18' };

export class HostSite {
  parley!: ApplicationsFixture;
  shop!: TestApplication;
  /** The origin that Parley allows. */
  url = '';
  /** The same site on an origin that Parley does not allow. */
  deniedUrl = '';
  /** A port that drops every connection. */
  deadUrl = '';
  readonly #servers: Server[] = [];
  readonly #files = new Map<string, string>();

  /** `script` is the page's module. It gets tokens from `/chat-token?user=…&device=…`. */
  async start(script: string, env: Readonly<Record<string, string>> = {}): Promise<void> {
    const createSite = (): Server =>
      createServer((request, response) => {
        this.#serve(request, response).catch(() => response.writeHead(502).end('Bad gateway'));
      });
    this.url = await this.#listen(createSite());
    this.deniedUrl = await this.#listen(createSite());
    this.deadUrl = await this.#listen(createServer().on('connection', (each) => each.destroy()));
    [this.parley] = await Promise.all([
      ApplicationsFixture.start({ PARLEY_ALLOWED_ORIGINS: this.url, ...env }),
      this.deploy(script),
    ]);
    this.shop = await this.parley.createApplication('shop');
  }

  async stop(): Promise<void> {
    for (const server of this.#servers) server.close().closeAllConnections();
    await this.parley.stop();
  }

  /** Creates the users and a group with the given key. */
  async createGroup(key: string, type: string, users: readonly string[]): Promise<void> {
    const { backend } = this.shop;
    for (const user of users) await backend.call(`PUT users/${user}`, { name: user });
    const members = users.map((user) => ({ user }));
    await backend.call(`PUT conversations/${key}`, { name: key, type, members });
  }

  async #listen(server: Server): Promise<string> {
    this.#servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url ?? '/', this.url);
    const file = this.#files.get(pathname);
    if (file !== undefined) response.setHeader('content-type', 'text/javascript').end(file);
    else if (pathname === '/chat-token') {
      const route = `POST users/${searchParams.get('user')}/tokens`;
      const tokens = await this.shop.backend.call(route, { device: searchParams.get('device') });
      response.setHeader('content-type', 'application/json').end(JSON.stringify(tokens));
    } else response.setHeader('content-type', 'text/html').end(PAGE);
  }

  /**
   * Replaces the page's module, whose imports are resolved from `folder`. Uses React's development build, because only
   * that build runs strict mode's checks.
   */
  async deploy(script: string, folder: string = import.meta.dirname): Promise<void> {
    const entry = join(folder, 'host-page.js');
    const { output } = (await build({
      configFile: false,
      publicDir: false,
      logLevel: 'error',
      define: { 'process.env.NODE_ENV': '"development"' },
      // REACT_18=1 runs the components' tests on that version.
      resolve: { alias: process.env['REACT_18'] ? REACT_18 : {} },
      plugins: [
        {
          name: 'host-page',
          resolveId: (id) => (id === entry ? id : undefined),
          load: (id) => (id === entry ? script : undefined),
        },
      ],
      build: {
        write: false,
        minify: false,
        rolldownOptions: { input: entry, output: { entryFileNames: 'host-page.js' } },
      },
    })) as Rolldown.RolldownOutput;
    for (const file of output)
      this.#files.set(`/${file.fileName}`, String('code' in file ? file.code : file.source));
  }
}
