/** A release of uWebSockets.js that is implemented with `ws`, and has only the calls that the build's probe makes. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

export const UWS_BINARY = `uws_${process.platform}_${process.arch}_${process.versions.modules}.node`;

/** `reply` is the expression that a socket sends in place of `data`. */
export function writeFakeUws(folder: string, version: string, reply = 'data'): void {
  const ws = JSON.stringify(createRequire(import.meta.url).resolve('ws'));
  const source = `const { WebSocketServer } = require(${ws});
exports.us_socket_local_port = (server) => server.address().port;
exports.App = () => {
  let behavior, server;
  const serve = (socket) =>
    socket.on('message', (bytes) => behavior.message({ send: (data) => socket.send(${reply}) }, String(bytes)));
  return {
    ws: (_path, given) => (behavior = given),
    listen: (host, port, done) => (server = new WebSocketServer({ host, port }, () => done(server)).on('connection', serve)),
    close: () => (server.clients.forEach((socket) => socket.terminate()), server.close()),
  };
};`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ version }));
  writeFileSync(join(folder, 'uws.js'), source);
  writeFileSync(join(folder, UWS_BINARY), '');
}
