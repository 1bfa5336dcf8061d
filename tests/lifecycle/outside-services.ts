/** Local stand-ins for the services that Parley calls. They keep running through every step. */
import { createHmac } from 'node:crypto';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import { listen } from '../../services/push/testing/fake-service.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { Inbox } from '../harness/peers/inbox.ts';
import { SsoProvider } from '../sso/sso-provider.ts';

export interface Delivery {
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export class OutsideServices {
  readonly inbox: Inbox = new Inbox();
  readonly sso: SsoProvider = new SsoProvider();
  readonly push: FakeWebPush = new FakeWebPush();
  /** The requests that `receiverUrl` has received. */
  deliveries: Delivery[] = [];
  receiverUrl = '';
  readonly #receiver = createServer((request, response) => {
    let body = '';
    request.setEncoding('utf8').on('data', (text: string) => (body += text));
    request.on('end', () => {
      this.deliveries.push({ headers: request.headers, body });
      response.writeHead(204).end();
    });
  });

  get settings(): Readonly<Record<string, string>> {
    return {
      ...this.inbox.settings,
      ...this.sso.settings,
      PARLEY_WEBHOOK_PRIVATE: 'on',
      PARLEY_PUSH_PRIVATE: 'on',
    };
  }

  async start(allocatePort: () => Promise<number>): Promise<void> {
    await this.inbox.start();
    await this.sso.start(await allocatePort());
    await this.push.start(await allocatePort());
    this.receiverUrl = `http://127.0.0.1:${await listen(this.#receiver, await allocatePort())}`;
  }

  /** Counts the deliveries that contain `text` and are signed with `secret`. */
  countDeliveries(secret: string, text: string): number {
    const key = Buffer.from(secret.replace('whsec_', ''), 'base64');
    return this.deliveries.filter(({ headers, body }) => {
      if (!body.includes(text)) return false;
      const signed = [headers['webhook-id'], headers['webhook-timestamp'], body].join('.');
      return headers['webhook-signature']?.includes(
        createHmac('sha256', key).update(signed).digest('base64'),
      );
    }).length;
  }

  async stop(): Promise<void> {
    this.#receiver.close().closeAllConnections();
    await Promise.all([this.inbox.stop(), this.sso.stop(), this.push.stop()]);
  }
}
