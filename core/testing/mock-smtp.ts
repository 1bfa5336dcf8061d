/** A minimal mail server on loopback. Unlike `smtp-server`, it greets without a delay. */
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';

interface MockSmtpOptions {
  readonly isDown?: () => boolean;
  /** Returns the reply to RCPT TO, or undefined to accept the recipient. */
  readonly refuse: (mailbox: string) => string | undefined;
  readonly onMail: (mailbox: string, content: string) => void;
}

/** A mailbox is the part of an address before the `@`. */
export async function startMockSmtp({
  isDown,
  refuse,
  onMail,
}: MockSmtpOptions): Promise<{ readonly url: string; stop(): void }> {
  const server = createServer({ noDelay: true }, (socket) => {
    let mailbox = '';
    let content: string[] | undefined;
    const reply = (text: string): void => void socket.write(`${text}\r\n`);
    reply(isDown?.() ? '421 4.3.2 Service shutting down' : '220 mail.example');
    createInterface({ input: socket.on('error', () => undefined), crlfDelay: Infinity })
      .on('error', () => undefined)
      .on('line', (line) => {
        if (content !== undefined) {
          if (line !== '.') return void content.push(line);
          onMail(mailbox, content.join('\n'));
          content = undefined;
        } else if (line === 'DATA') {
          content = [];
          return reply('354 Continue');
        } else if (line.startsWith('RCPT')) {
          mailbox = /<(.*)@/.exec(line)?.[1] ?? '';
          return reply(refuse(mailbox) ?? '250 OK');
        }
        reply('250 OK');
      });
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  const { port } = server.address() as AddressInfo;
  return { url: `smtp://127.0.0.1:${port}`, stop: () => void server.close() };
}
