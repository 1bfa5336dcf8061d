/**
 * Loads the copy of uWebSockets.js in the given directory, and echoes a message through it. The build runs this file with
 * the program's own Node, in a separate process because a faulty binary can crash.
 */
import { once } from 'node:events';
import { createRequire } from 'node:module';

interface Library {
  App(): {
    ws(
      path: string,
      behavior: { message(socket: { send(data: ArrayBuffer): void }, data: ArrayBuffer): void },
    ): void;
    listen(host: string, port: number, done: (listening: object | false) => void): void;
    close(): void;
  };
  us_socket_local_port(listening: object): number;
}

const MESSAGE = 'Hello, Parley';

const library = createRequire(import.meta.url)(String(process.argv[2])) as Library;
const app = library.App();
app.ws('/', { message: (socket, data) => socket.send(data) });
const listening = await new Promise<object | false>((resolve) => {
  app.listen('127.0.0.1', 0, resolve);
});
if (listening === false) throw new Error('the library cannot listen on 127.0.0.1');

const client = new WebSocket(`ws://127.0.0.1:${library.us_socket_local_port(listening)}/`);
client.addEventListener('open', () => client.send(MESSAGE));
const [event] = (await Promise.race([once(client, 'message'), once(client, 'close')])) as [
  { data?: unknown },
];
if (event.data !== MESSAGE) throw new Error('the library did not echo the message');
app.close();
