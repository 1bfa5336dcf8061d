/** Helper for HTTP-level tests: the router listening on a port, with requests sent over the network. */
import { HttpPort, type PortTls } from '../http/http-port.ts';
import type { ConnectionLimits } from '../../api/validation/limits.ts';
import { WsTransport } from '../websocket/ws-socket.ts';
import { HttpFixture, type Reply } from './http-fixture.ts';
import { encodeBody, buildHeaders, type RequestOptions } from './http-request.ts';

export const ANY_PORT = {
  what: 'HTTP',
  host: '127.0.0.1',
  port: 0,
  hostSetting: '',
  portSetting: '',
};

export class ListeningFixture extends HttpFixture {
  /** Must be set before calling `open`. */
  tls: PortTls | undefined;
  #port: HttpPort | undefined;
  #webSockets: WsTransport | undefined;

  override async open(limits: Partial<ConnectionLimits> = {}, dir?: string): Promise<void> {
    await super.open(limits, dir);
    const { gateway, addresses } = this.running;
    this.#webSockets = new WsTransport(gateway, addresses);
    this.#port = new HttpPort({
      handle: (request) => this.router.handle(request),
      webSockets: this.#webSockets,
      idleTimeoutMs: 65_000,
      tls: this.tls,
    });
    const port = await this.#port.listen(ANY_PORT);
    this.url = `${this.tls === undefined ? 'http' : 'https'}://127.0.0.1:${port}`;
  }

  override async request(line: string, options: RequestOptions = {}): Promise<Reply> {
    const [method = 'GET', path = '/'] = line.split(' ');
    const body = encodeBody(options);
    const response = await fetch(`${this.url}${path}`, {
      method,
      headers: buildHeaders(options),
      ...(body === undefined ? {} : { body }),
    });
    const text = await response.text();
    const isJson = (response.headers.get('content-type') ?? '').includes('json');
    const json = isJson && text !== '' ? (JSON.parse(text) as Record<string, unknown>) : {};
    return { status: response.status, headers: response.headers, json, text };
  }

  override async end(): Promise<void> {
    await super.end();
    this.#webSockets?.stop();
    await this.#port?.stop();
  }
}
