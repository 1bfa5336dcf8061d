/** Test helper: the protocols that generated clients use, as implemented by @connectrpc/connect-node. */
import { ConnectError, type Interceptor, type Transport } from '@connectrpc/connect';
import {
  compressionGzip,
  createConnectTransport,
  createGrpcTransport,
  createGrpcWebTransport,
  type Http2SessionManager,
} from '@connectrpc/connect-node';
import { ErrorInfoSchema, type ErrorInfo } from '../../proto/gen/parley/v1/errors_pb.ts';

export interface ClientProtocol {
  readonly name: string;
  createTransport(url: string, token: string, session: Http2SessionManager): Transport;
}

/** Protocols with a session use HTTP/2. The others use HTTP/1.1. */
export const CLIENT_PROTOCOLS: readonly ClientProtocol[] = [
  {
    name: 'Connect, JSON, HTTP/1.1',
    createTransport: (baseUrl, token) =>
      createConnectTransport({
        baseUrl,
        httpVersion: '1.1',
        useBinaryFormat: false,
        interceptors: [createAuthInterceptor(token)],
      }),
  },
  {
    name: 'Connect, protobuf, HTTP/2, GET, gzip',
    createTransport: (baseUrl, token, sessionManager) =>
      createConnectTransport({
        baseUrl,
        httpVersion: '2',
        sessionManager,
        useBinaryFormat: true,
        useHttpGet: true,
        sendCompression: compressionGzip,
        interceptors: [createAuthInterceptor(token)],
      }),
  },
  {
    name: 'gRPC',
    createTransport: (baseUrl, token, sessionManager) =>
      createGrpcTransport({
        baseUrl,
        sessionManager,
        interceptors: [createAuthInterceptor(token)],
      }),
  },
  {
    name: 'gRPC-Web, HTTP/1.1',
    createTransport: (baseUrl, token) =>
      createGrpcWebTransport({
        baseUrl,
        httpVersion: '1.1',
        interceptors: [createAuthInterceptor(token)],
      }),
  },
  {
    name: 'gRPC-Web, JSON, HTTP/2',
    createTransport: (baseUrl, token, sessionManager) =>
      createGrpcWebTransport({
        baseUrl,
        httpVersion: '2',
        sessionManager,
        useBinaryFormat: false,
        interceptors: [createAuthInterceptor(token)],
      }),
  },
];

function createAuthInterceptor(token: string): Interceptor {
  return (next) => (request) => {
    if (token !== '') request.header.set('authorization', `Bearer ${token}`);
    return next(request);
  };
}

/** Returns the error details that the server sent for this call. Throws if the call succeeds. */
export async function captureRejection(call: Promise<unknown>): Promise<Rejection> {
  const error = await call.then(
    () => {
      throw new Error('the call was not refused');
    },
    (thrown: unknown) => ConnectError.from(thrown),
  );
  const [info] = error.findDetails(ErrorInfoSchema);
  return { error, info, reason: info?.reason ?? `no reason: ${error.message}` };
}

interface Rejection {
  readonly error: ConnectError;
  readonly info: ErrorInfo | undefined;
  readonly reason: string;
}
