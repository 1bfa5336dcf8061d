/**
 * Admits a call and applies its size limit before grpc-js reads a message. The library has only one size limit per
 * server, so this sets private fields of the call. grpc-port.full.test.ts fails if an update removes them.
 */
import type { Http2Session, ServerHttp2Stream } from 'node:http2';
import { ServerInterceptingCall, type Metadata, type ServerInterceptor } from '@grpc/grpc-js';
import type { DescMethod } from '@bufbuild/protobuf';
import type { Admission } from '../../api/admission/admission.ts';
import type { TokenAccess } from '../../api/roles/authorize.ts';
import { BUILT_IN } from '../../core/rules/application.ts';
import { getRule } from '../../api/codecs/methods.ts';
import { invariant } from '../../core/invariant.ts';
import {
  isStandardMethod,
  STANDARD_REQUEST_BYTES_MAX,
  type StandardServices,
} from '../http/standard-services/standard-services.ts';
import { readAddress, readToken, toRejection, toServiceError } from './grpc-calls.ts';

interface InterceptorOptions {
  readonly methods: readonly DescMethod[];
  readonly admission: Pick<Admission, 'admit'>;
  readonly standard: StandardServices;
}

/** How long a client may keep a rejected call open. The library discards what it sends in the meantime. */
const REJECTED_OPEN_MS = 30_000;
/** Limits how often a client reconnects if no node can check its token. */
const REDIRECT_MS = 500;
const admittedTokens = new WeakMap<Metadata, TokenAccess>();
const admittedStreams = new WeakMap<Http2Session, Set<ServerHttp2Stream>>();

export function getAdmittedToken(metadata: Metadata): TokenAccess {
  const access = admittedTokens.get(metadata);
  invariant(access !== undefined, 'grpc.call-admitted');
  return access;
}

/** Must be the server's first interceptor. It wraps `inner`, which therefore also receives the library's own call. */
export function createAdmissionInterceptor(
  { methods, admission, standard }: InterceptorOptions,
  inner: ServerInterceptor,
): ServerInterceptor {
  const byPath = new Map(methods.map((one) => [`/${one.parent.typeName}/${one.name}`, one]));
  return (definition, call) => {
    const method = byPath.get(definition.path);
    invariant(method !== undefined, 'grpc.method-served');
    const rule = isStandardMethod(method) ? undefined : getRule(method);
    const bytesMax = rule?.bytesMax ?? STANDARD_REQUEST_BYTES_MAX;
    Reflect.set(call, 'maxReceiveMessageSize', bytesMax);
    Reflect.set(Reflect.get(call, 'decoder') as object, 'maxReadMessageLength', bytesMax);
    const stream = Reflect.get(call, 'stream') as ServerHttp2Stream;
    const next = inner(definition, call);
    const admit = async (metadata: Metadata): Promise<void> => {
      const address = readAddress(call);
      if (rule === undefined)
        return standard.admit(method, address, {
          onFinished: (done) => void stream.once('close', done),
          abort: () => void stream.destroy(),
        });
      const { scopes = [], application = BUILT_IN } = await admission.admit(rule, {
        token: readToken(metadata),
        address,
        onFinished: (done) => (stream.destroyed ? done() : void stream.once('close', done)),
      });
      admittedTokens.set(metadata, { scopes, application });
      if (definition.responseStream) trackAdmitted(stream);
    };
    const reject = (error: unknown): void => {
      if (stream.destroyed) return;
      const rejection = toRejection(error);
      const { session } = stream;
      next.sendStatus(toServiceError(rejection));
      // Another node may be able to check the token. After GOAWAY, the next call passes through the load balancer.
      if (rejection.reason === 'BACKEND_UNAVAILABLE' && rule?.name !== 'Sessions.Connect')
        setTimeout(() => session && closeUnlessStreaming(session), REDIRECT_MS).unref();
      const deadline = setTimeout(() => stream.destroy(), REJECTED_OPEN_MS).unref();
      stream.once('close', () => clearTimeout(deadline));
    };
    // A call that ends during the lookup has already emitted the event that would make its handler release it.
    let isCanceled = false;
    return new ServerInterceptingCall(next, {
      start: (listen) =>
        listen({
          onCancel: () => void (isCanceled = true),
          onReceiveMetadata: (metadata, proceed) => {
            admit(metadata).then(() => (isCanceled ? undefined : proceed(metadata)), reject);
          },
        }),
    });
  };
}

function trackAdmitted(stream: ServerHttp2Stream): void {
  const { session } = stream;
  if (session === undefined) return;
  const streams = admittedStreams.get(session) ?? new Set();
  admittedStreams.set(session, streams.add(stream));
  stream.once('close', () => streams.delete(stream));
}

/** Node cannot ping a closing connection, so the library's next keepalive would destroy the streams that still work. */
function closeUnlessStreaming(session: Http2Session): void {
  if ((admittedStreams.get(session)?.size ?? 0) === 0) session.close();
}
