/** A fake OTLP/HTTP receiver that decodes its input field by field and rejects anything that violates the protocol. */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gunzipSync } from 'node:zlib';
import { BinaryReader } from '@bufbuild/protobuf/wire';

export interface ReceivedSpan {
  readonly service: string;
  readonly name: string;
  readonly traceId: string;
  readonly parentId: string;
  readonly tookMs: number;
  readonly attributes: Readonly<Record<string, string>>;
}

type Fields = ReadonlyMap<number, readonly (Uint8Array | bigint)[]>;

/** Wire types: 0 varint, 1 fixed64, 2 bytes, 5 fixed32. */
function decodeFields(bytes: Uint8Array): Fields {
  const reader = new BinaryReader(bytes);
  const fields = new Map<number, (Uint8Array | bigint)[]>();
  while (reader.pos < reader.len) {
    const [field, type] = reader.tag();
    const value =
      type === 2
        ? reader.bytes()
        : type === 1
          ? BigInt(reader.fixed64())
          : type === 5
            ? BigInt(reader.fixed32())
            : BigInt(reader.uint64());
    fields.set(field, [...(fields.get(field) ?? []), value]);
  }
  return fields;
}

function parts(fields: Fields, field: number): readonly Uint8Array[] {
  return (fields.get(field) ?? []).map((value) => {
    if (value instanceof Uint8Array) return value;
    throw new TypeError(`field ${field} is no message`);
  });
}

const readText = (fields: Fields, field: number): string =>
  Buffer.from(parts(fields, field)[0] ?? []).toString();
const readHex = (fields: Fields, field: number): string =>
  Buffer.from(parts(fields, field)[0] ?? []).toString('hex');

function decodeAttributes(pairs: readonly Uint8Array[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    pairs.map((pair) => {
      const fields = decodeFields(pair);
      const [value = new Uint8Array()] = parts(fields, 2);
      const [[kind, [first = '']] = [0, ['']]] = decodeFields(value);
      return [
        readText(fields, 1),
        kind === 1 ? Buffer.from(first as Uint8Array).toString() : String(first),
      ];
    }),
  );
}

/** Decodes an ExportTraceServiceRequest from opentelemetry-proto. */
function decodeSpans(body: Uint8Array): readonly ReceivedSpan[] {
  return parts(decodeFields(body), 1).flatMap((resourceSpans) => {
    const ofResource = decodeFields(resourceSpans);
    const [resource = new Uint8Array()] = parts(ofResource, 1);
    const service = decodeAttributes(parts(decodeFields(resource), 1))['service.name'] ?? '';
    return parts(ofResource, 2).flatMap((scopeSpans) =>
      parts(decodeFields(scopeSpans), 2).map((span) => {
        const fields = decodeFields(span);
        const [traceId, parentId] = [readHex(fields, 1), readHex(fields, 4)];
        const [startNs = 0n] = (fields.get(7) ?? []) as bigint[];
        const [endNs = 0n] = (fields.get(8) ?? []) as bigint[];
        if (traceId.length !== 32 || readHex(fields, 2).length !== 16 || endNs < startNs)
          throw new TypeError('a span is not of the protocol');
        const attributes = decodeAttributes(parts(fields, 9));
        const tookMs = Number(endNs - startNs) / 1e6;
        return { service, name: readText(fields, 5), traceId, parentId, tookMs, attributes };
      }),
    );
  });
}

export class FakeOtlpReceiver {
  readonly spans: ReceivedSpan[] = [];
  readonly refused: string[] = [];
  readonly #server: Server;

  constructor() {
    this.#server = createServer((request, response) => {
      const chunks: Buffer[] = [];
      request.on('data', (chunk: Buffer) => chunks.push(chunk));
      request.on('end', () => {
        try {
          const { method, url, headers } = request;
          const isOurs = method === 'POST' && url === '/v1/traces';
          if (!isOurs || headers['content-type'] !== 'application/x-protobuf')
            throw new TypeError(`${method} ${url} ${headers['content-type']}`);
          const body = Buffer.concat(chunks);
          this.spans.push(
            ...decodeSpans(headers['content-encoding'] === 'gzip' ? gunzipSync(body) : body),
          );
          response.writeHead(200, { 'content-type': 'application/x-protobuf' }).end();
        } catch (error) {
          this.refused.push(String(error));
          response.writeHead(400).end();
        }
      });
    });
  }

  /** Returns the receiver's URL. */
  async start(): Promise<string> {
    await new Promise<void>((done) => this.#server.listen(0, '127.0.0.1', done));
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  stop(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}
