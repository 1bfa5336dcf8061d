/**
 * The protocol that a new machine uses to join the cluster. It runs on the node-to-node port as a separate TLS
 * application protocol, because the machine does not have a certificate yet. The machine sends one line that proves it
 * has the join code, and receives one JSON response.
 */
import type { X509Certificate } from 'node:crypto';
import { connect, type TLSSocket } from 'node:tls';
import { tryParseJson } from '../../core/bytes.ts';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import { parseHost, parsePort } from '../../platform/config/node-address.ts';
import { computeFingerprint, checkOwnCertificate } from './node-trust.ts';
import { deriveProof, type JoinCode } from './join-code.ts';

/** `sealed` is the base64-encoded payload, which is decrypted with the join code. */
type JoinResponse = { readonly sealed: string } | { readonly refusal: string };

/** The ALPN name of this protocol. */
export const JOIN_PROTOCOL = 'parley-join/1';

const LINE_CHARS_MAX = 100;
const ANSWER_CHARS_MAX = 1024 * 1024;
const LINE_MS = 5000;
/** The timeout is long because the node first queries all other nodes, and some may be unavailable. */
const ANSWER_MS = 15_000;

/** The node's side of the protocol. Disconnects clients that time out or send too much data. */
export function handleJoin(
  socket: TLSSocket,
  redeem: (proof: string) => Promise<Uint8Array>,
): void {
  const respond = (answer: JoinResponse): unknown => socket.end(JSON.stringify(answer));
  const late = setTimeout(() => socket.destroy(), LINE_MS);
  const wholly = setTimeout(() => socket.destroy(), LINE_MS + ANSWER_MS);
  let received = '';
  const read = (chunk: Buffer): void => {
    received += chunk.toString('latin1');
    if (received.length > LINE_CHARS_MAX) return void socket.destroy();
    if (!received.endsWith('\n')) return;
    clearTimeout(late);
    socket.off('data', read).resume();
    redeem(received.trim()).then(
      (sealed) => respond({ sealed: Buffer.from(sealed).toString('base64') }),
      (error: unknown) => respond({ refusal: toParleyError(error).message }),
    );
  };
  socket.on('data', read);
  socket.on('error', () => socket.destroy());
  socket.on('close', () => {
    clearTimeout(late);
    clearTimeout(wholly);
  });
}

/**
 * The new machine's side of the protocol. Returns the payload, still encrypted. Does not send anything to a node whose
 * certificate is signed by a different CA.
 */
export async function requestJoin(code: JoinCode, nowMs: () => number): Promise<Uint8Array> {
  const { address, secret } = code;
  const answer = parseResponse(await sendRequest(code, `${deriveProof(secret)}\n`, nowMs), address);
  if ('refusal' in answer) throw new ParleyError('BAD_FIELD', answer.refusal);
  return Buffer.from(answer.sealed, 'base64');
}

function sendRequest(code: JoinCode, line: string, nowMs: () => number): Promise<string> {
  const { address } = code;
  const socket = connect({
    host: parseHost(address),
    port: parsePort(address),
    ALPNProtocols: [JOIN_PROTOCOL],
    // The certificate is verified below, against the CA identified in the join code.
    rejectUnauthorized: false,
  });
  return new Promise((done, fail) => {
    const end = (error: ParleyError): void => {
      fail(error);
      socket.destroy();
    };
    const late = setTimeout(() => end(unreachableError(address, 'no response')), ANSWER_MS);
    let received = '';
    socket.on('secureConnect', () => {
      const fault = findCertificateProblem(socket.getPeerX509Certificate(), code, nowMs());
      if (fault === undefined) socket.write(line);
      else end(new ParleyError('BAD_FIELD', `${address} is not trusted: ${fault}`));
    });
    socket.setEncoding('utf8').on('data', (text: string) => {
      received += text;
      if (received.length > ANSWER_CHARS_MAX)
        end(unreachableError(address, 'its response is too long'));
    });
    socket.on('error', ({ message }) => end(unreachableError(address, message)));
    socket.on('close', () => {
      clearTimeout(late);
      done(received);
    });
  });
}

function findCertificateProblem(
  certificate: X509Certificate | undefined,
  { authority, address }: JoinCode,
  nowMs: number,
): string | undefined {
  const issuer = certificate?.issuerCertificate;
  if (
    certificate === undefined ||
    issuer === undefined ||
    !computeFingerprint(issuer).equals(authority)
  )
    return 'its certificate was not issued by the CA of the cluster that created the code';
  const pems = { cert: certificate.toString(), ca: issuer.toString(), key: '' };
  return checkOwnCertificate(pems, parseHost(address), nowMs);
}

function parseResponse(received: string, address: string): JoinResponse {
  const answer = tryParseJson(received);
  if (typeof answer === 'object' && answer !== null) {
    if ('sealed' in answer && typeof answer.sealed === 'string') return { sealed: answer.sealed };
    if ('refusal' in answer && typeof answer.refusal === 'string')
      return { refusal: answer.refusal };
  }
  throw unreachableError(address, 'it closed the connection without responding');
}

function unreachableError(address: string, why: string): ParleyError {
  return new ParleyError(
    'BACKEND_UNAVAILABLE',
    `cannot reach the node at ${address} (${why}): check that it is running and that this machine can connect to that port`,
  );
}
