/** The gRPC port, built on grpc-js. It serves the given services, and lists them in reflection and health checks. */
import { Server, ServerCredentials, type ServiceDefinition } from '@grpc/grpc-js';
import type { Timers } from '../../core/clock.ts';
import type { TlsCertificate } from '../http/tls-certificate.ts';
import { formatAddress, listenError } from '../http/listen.ts';
import {
  createStandardServices,
  type StandardServices,
} from '../http/standard-services/standard-services.ts';
import type { Admission } from '../../api/admission/admission.ts';
import { createAdmissionInterceptor } from './call-admission.ts';
import { toBuffer, type GrpcService } from './grpc-calls.ts';
import { OpenStreams } from './open-streams.ts';
import { createStandardHandlers } from './standard-handlers.ts';
import { createTuningInterceptor } from './stream-tuning.ts';

interface GrpcPortOptions {
  readonly services: readonly GrpcService[];
  readonly admission: Pick<Admission, 'admit'>;
  readonly isReady: () => boolean | Promise<boolean>;
  readonly timers: Timers;
  readonly host: string;
  readonly port: number;
  /** If absent, the port is plaintext. If the certificate has a CA file, clients must present a certificate. */
  readonly certificate?: TlsCertificate | undefined;
  /**
   * The interval between keepalive pings. Pings detect dead connections and keep idle connections open through a TCP
   * load balancer. HTTP/2 proxies such as AWS ALB and nginx still time out idle streams.
   */
  readonly keepaliveMs: number;
}

const KEEPALIVE_TIMEOUT_MS = 10_000;
const TLS_HANDSHAKE_MS = 10_000;
/** How long a stream may finish its work in progress. The rest of the shutdown is for delivering its status. */
const FINISH_MS = 1500;
const SHUTDOWN_MS = 2000;
const LISTENER = { what: 'gRPC', hostSetting: 'PARLEY_GRPC_HOST', portSetting: 'PARLEY_GRPC_PORT' };

export class GrpcPort {
  readonly #options: GrpcPortOptions;
  readonly #server: Server;
  readonly #standard: StandardServices;
  readonly #streams = new OpenStreams();

  constructor(options: GrpcPortOptions) {
    this.#options = options;
    const services = options.services.map(({ descriptor }) => descriptor);
    this.#standard = createStandardServices({ ...options, services });
    const served = [
      ...options.services.map((service) => this.#streams.track(service)),
      ...createStandardHandlers(this.#standard),
    ];
    const methods = served.flatMap(({ descriptor }) => descriptor.methods);
    const gate = { methods, admission: options.admission, standard: this.#standard };
    this.#server = new Server({
      'grpc.max_concurrent_streams': 10_000,
      'grpc.keepalive_time_ms': options.keepaliveMs,
      'grpc.keepalive_timeout_ms': KEEPALIVE_TIMEOUT_MS,
      'grpc.enable_channelz': 0,
      interceptors: [
        createAdmissionInterceptor(gate, this.#streams.trackConnections(createTuningInterceptor())),
      ],
    });
    for (const service of served) this.#server.addService(defineService(service), service.handlers);
  }

  /** Returns the listening port. Rejects with BACKEND_UNAVAILABLE if the port is in use. */
  start(): Promise<number> {
    const { host, port, certificate } = this.#options;
    const credentials =
      certificate === undefined
        ? ServerCredentials.createInsecure()
        : new ReloadingCredentials(certificate);
    return new Promise((resolve, reject) => {
      this.#server.bindAsync(formatAddress(host, port), credentials, (error, bound) => {
        if (error === null) resolve(bound);
        else
          reject(listenError({ ...LISTENER, host, port, code: extractErrorCode(error.message) }));
      });
    });
  }

  /** Makes backends reconnect, without waiting for their work in progress. The port stays open. */
  endStreams(): void {
    this.#streams.endBackendStreams();
  }

  /** Rejects new calls, ends streams with DRAINING, and gives running calls a short time to finish. */
  async stop(): Promise<void> {
    this.#standard.health.stop();
    this.#streams.drain();
    const unfinished = setTimeout(() => this.#streams.drain(), FINISH_MS);
    await new Promise<void>((resolve) => {
      // Do not wait any longer after this, because the library does not close sockets that are in a TLS handshake.
      const deadline = setTimeout(() => resolve(this.#server.forceShutdown()), SHUTDOWN_MS);
      this.#server.tryShutdown(() => resolve(clearTimeout(deadline)));
    });
    clearTimeout(unfinished);
  }
}

/** Open connections keep the certificate that they started with. */
class ReloadingCredentials extends ServerCredentials {
  constructor(certificate: TlsCertificate) {
    const requestCert = certificate.files.caFile !== undefined;
    const minVersion = 'TLSv1.2';
    super(
      { requestCert, rejectUnauthorized: true, handshakeTimeout: TLS_HANDSHAKE_MS },
      { ...certificate.current, minVersion },
    );
    certificate.onChange((renewed) => this.updateSecureContextOptions({ ...renewed, minVersion }));
  }

  override _equals(other: ServerCredentials): boolean {
    return other === this;
  }
}

function defineService({ descriptor, codecs }: GrpcService): ServiceDefinition {
  return Object.fromEntries(
    descriptor.methods.map(({ name, proto }) => [
      name,
      {
        path: `/${descriptor.typeName}/${name}`,
        requestStream: proto.clientStreaming,
        responseStream: proto.serverStreaming,
        requestSerialize: toBuffer,
        requestDeserialize: toBuffer,
        responseSerialize: toBuffer,
        responseDeserialize: toBuffer,
        ...codecs?.[name],
      },
    ]),
  );
}

/** Extracts the system error code, which the library exposes only inside the message. Returns undefined if there is none. */
function extractErrorCode(message: string): string | undefined {
  if (message.startsWith('Name resolution failed')) return 'ENOTFOUND';
  return /\bE[A-Z]{3,}\b/.exec(message)?.[0];
}
