/** A mock of Slack's hosts on loopback, which serves the files, photos and emoji that Northwind's export links to. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import sharp from 'sharp';

export const SLACK_TOKEN = 'xoxp-mock-token';
export const ROLLOUT_CSV = 'day,share\nThursday,10%\nFriday,50%\nMonday,100%\n';

export class SlackMock {
  /** The paths of all requests. */
  readonly requests: string[] = [];
  readonly #server = createServer((request, response) => void this.#answer(request, response));

  /** The value for PARLEY_SLACK_URL. Available after `start`. */
  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async start(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
  }

  stop(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #answer({ url = '', headers }: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname: path } = new URL(url, this.url);
    this.requests.push(path);
    const send = (type: string, body: string | Buffer): void =>
      void response.writeHead(200, { 'content-type': type }).end(body);
    const isSignedIn = headers.authorization === `Bearer ${SLACK_TOKEN}`;
    const photo = /^\/avatars\/(\d+)/.exec(path)?.[1];
    if (photo !== undefined) send('image/png', await drawPhoto(Number(photo)));
    else if (path === '/emoji/shipit.png') send('image/png', await drawShip());
    else if (path === '/api/emoji.list') {
      const emoji = { shipit: `${this.url}/emoji/shipit.png`, ship_it: 'alias:shipit' };
      const answer = isSignedIn ? { ok: true, emoji } : { ok: false, error: 'invalid_auth' };
      send('application/json', JSON.stringify(answer));
    } else if (!isSignedIn) send('text/html', '<!doctype html><title>Sign in | Slack</title>');
    else if (path.endsWith('/bookings.png')) send('image/png', await drawChart());
    else if (path.endsWith('/rollout.csv')) send('text/csv', ROLLOUT_CSV);
    else response.writeHead(404).end();
  }
}

export function drawChart(): Promise<Buffer> {
  const bars = [80, 95, 90, 140, 185, 210, 250].map(
    (height, i) =>
      `<rect x="${50 + i * 80}" y="${290 - height}" width="56" height="${height}" fill="#37a"/>`,
  );
  return draw(`<svg width="640" height="320">${bars.join('')}</svg>`, '#e6eef5');
}

function drawPhoto(user: number): Promise<Buffer> {
  const skin = ['#f2c9a5', '#8d5a3b', '#d9a273', '#b87a4f'][user % 4];
  return draw(
    `<svg width="192" height="192"><rect width="192" height="192" fill="hsl(${user * 47},45%,80%)"/>
      <circle cx="96" cy="200" r="70" fill="hsl(${user * 83},40%,40%)"/>
      <circle cx="96" cy="72" r="42" fill="#3a2c26"/><circle cx="96" cy="86" r="36" fill="${skin}"/></svg>`,
  );
}

function drawShip(): Promise<Buffer> {
  return draw(
    `<svg width="64" height="64"><path d="M4 40h56l-10 16h-36z" fill="#a43"/>
      <path d="M30 4v32h22z" fill="#37a"/></svg>`,
  );
}

function draw(svg: string, background = '#fff'): Promise<Buffer> {
  return sharp(Buffer.from(svg)).flatten({ background }).png().toBuffer();
}
