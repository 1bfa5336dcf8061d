/** Allocates and releases a relay on a TURN server (RFC 5766), for `parley doctor`. */
import { createHash } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { type EventEmitter, on, once } from 'node:events';
import { connect, isIP } from 'node:net';
import { connect as connectTls } from 'node:tls';
import {
  type Diagnosis,
  diagnoseNetworkError,
  diagnoseTimeout,
} from '../../../core/monitoring/diagnosis.ts';
import type { Secret } from '../../../platform/system/secret.ts';
import { encodeStunRequest, readStunResponse, type StunAttribute } from './stun-message.ts';
import { createTurnCredential, type TurnCredential } from './turn-credential.ts';
import { TURN_URL } from '../../../platform/outbound/turn-url.ts';

interface TurnSocket {
  readonly events: EventEmitter;
  readonly isUdp: boolean;
  send(bytes: Buffer): void;
  close(): void;
}

type Exchange = (request: Buffer) => Promise<ReadonlyMap<number, Buffer>>;

const DEADLINE_MS = 8_000;
const RESEND_MS = 1_000;
const RESPONSE_BYTES_MAX = 8_192;
const METHOD = { allocate: 3, refresh: 4, createPermission: 8 };
const FIELD = {
  username: 6,
  error: 9,
  lifetime: 13,
  peer: 18,
  realm: 20,
  nonce: 21,
  relay: 22,
  transport: 25,
};
const OWN_ADDRESS_DENIED: Diagnosis = {
  cause: 'it denies its own relay address, which is probably private',
  fix: 'set external-ip and allowed-peer-ip in turnserver.conf',
};
const CHECK_TLS =
  'check that this port serves TLS (tls-listening-port, cert and pkey in turnserver.conf)';
const NOT_TURN: Diagnosis = {
  cause: 'it did not respond as a TURN server',
  fix: 'check the scheme, host and port',
};

export async function checkTurnServer(
  url: string,
  secret: Secret,
  nowMs: number,
  deadlineMs: number = DEADLINE_MS,
): Promise<Diagnosis | undefined> {
  const signal = AbortSignal.timeout(deadlineMs);
  const socket = openSocket(url);
  // Errors are handled while a response is awaited. One that arrives later must not crash the process.
  socket.events.on('error', () => undefined);
  try {
    await once(socket.events, 'connect', { signal });
    return await allocateRelay(
      (request) => sendRequest(socket, request, signal),
      createTurnCredential(secret, 'doctor', nowMs),
    );
  } catch (error) {
    if (!signal.aborted) return diagnoseNetworkError(error) ?? NOT_TURN;
    const { cause, fix } = diagnoseTimeout(deadlineMs);
    // Without a certificate, coturn accepts the connection and ignores the TLS handshake.
    return { cause, fix: url.startsWith('turns:') ? `${CHECK_TLS}; otherwise ${fix}` : fix };
  } finally {
    socket.close();
  }
}

async function allocateRelay(
  exchange: Exchange,
  { username, credential }: TurnCredential,
): Promise<Diagnosis | undefined> {
  const udp: StunAttribute = [FIELD.transport, Buffer.of(17, 0, 0, 0)];
  const challenge = await exchange(encodeStunRequest(METHOD.allocate, [udp]));
  if (challenge.has(FIELD.relay))
    return {
      cause: 'it relays for anyone, without credentials',
      fix: 'set use-auth-secret in turnserver.conf',
      isUsable: true,
    };
  const realm = challenge.get(FIELD.realm);
  const nonce = challenge.get(FIELD.nonce);
  if (realm === undefined || nonce === undefined) return NOT_TURN;
  const key = createHash('md5').update(`${username}:${realm.toString()}:${credential}`).digest();
  const proof: StunAttribute[] = [
    [FIELD.username, Buffer.from(username)],
    [FIELD.realm, realm],
    [FIELD.nonce, nonce],
  ];
  const response = await exchange(encodeStunRequest(METHOD.allocate, [udp, ...proof], key));
  const relay = response.get(FIELD.relay);
  if (relay !== undefined) {
    // Two relayed participants send to each other's relay address. An IPv4 address has the same encoding in every message.
    const permission = await exchange(
      encodeStunRequest(METHOD.createPermission, [[FIELD.peer, relay], ...proof], key),
    );
    const release = encodeStunRequest(
      METHOD.refresh,
      [[FIELD.lifetime, Buffer.alloc(4)], ...proof],
      key,
    );
    // The allocation also expires on its own.
    await exchange(release).catch(() => undefined);
    return readErrorCode(permission) === 403 ? OWN_ADDRESS_DENIED : undefined;
  }
  const code = readErrorCode(response);
  return code === 401
    ? {
        cause: 'it rejected the credentials',
        fix: 'set PARLEY_TURN_SECRET to coturn’s static-auth-secret, and synchronize both clocks',
      }
    : {
        cause: `it did not allocate a relay (error ${code})`,
        fix: 'check coturn’s log, quotas and port range',
      };
}

function readErrorCode(response: ReadonlyMap<number, Buffer>): number {
  const [hundreds = 0, rest = 0] = response.get(FIELD.error)?.subarray(2) ?? [];
  return hundreds * 100 + rest;
}

async function sendRequest(
  socket: TurnSocket,
  request: Buffer,
  signal: AbortSignal,
): ReturnType<Exchange> {
  const { events, isUdp } = socket;
  const chunks: AsyncIterable<Buffer[]> = on(events, isUdp ? 'message' : 'data', {
    signal,
    close: ['close'],
  });
  const resend = isUdp ? setInterval(() => socket.send(request), RESEND_MS) : undefined;
  try {
    socket.send(request);
    let bytes: Buffer = Buffer.alloc(0);
    for await (const [chunk = Buffer.alloc(0)] of chunks) {
      bytes = isUdp ? chunk : Buffer.concat([bytes, chunk]);
      const response = readStunResponse(bytes, request);
      if (response !== undefined) return response;
      if (bytes.length > RESPONSE_BYTES_MAX) break;
    }
    return new Map();
  } finally {
    clearInterval(resend);
  }
}

function openSocket(url: string): TurnSocket {
  const [, scheme, name = '', portText, transport] = TURN_URL.exec(url) ?? [];
  const isTls = scheme === 'turns';
  const host = name.replace(/^\[|\]$/g, '');
  const port = Number(portText ?? (isTls ? 5349 : 3478));
  if (isTls || transport === 'tcp') {
    const tcp = isTls
      ? connectTls({ host, port, ...(isIP(host) === 0 && { servername: host }) })
      : connect(port, host);
    return {
      events: tcp,
      isUdp: false,
      send: (bytes) => tcp.write(bytes),
      close: () => tcp.destroy(),
    };
  }
  const udp = createSocket(isIP(host) === 6 ? 'udp6' : 'udp4');
  udp.connect(port, host);
  return { events: udp, isUdp: true, send: (bytes) => udp.send(bytes), close: () => udp.close() };
}
