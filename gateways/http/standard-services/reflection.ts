/** Implements gRPC server reflection from the generated descriptors. */
import {
  create,
  createRegistry,
  toBinary,
  type DescFile,
  type DescService,
  type MessageInitShape,
  type Registry,
} from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { file_google_rpc_error_details } from '../../../proto/gen/google/rpc/error_details_pb.ts';
import {
  ServerReflectionResponseSchema,
  type ServerReflectionRequest,
  type ServerReflectionResponse,
} from '../../../proto/gen/grpc/reflection/v1/reflection_pb.ts';
import { file_parley_v1_errors } from '../../../proto/gen/parley/v1/errors_pb.ts';
import type { Timers } from '../../../core/clock.ts';
import { ParleyError, retryError } from '../../../core/errors.ts';

type Query = ServerReflectionRequest['messageRequest'];
type Result = NonNullable<
  MessageInitShape<typeof ServerReflectionResponseSchema>['messageResponse']
>;

/** Clients look these types up to decode error details, although no method refers to them. */
const ERROR_FILES = [file_google_rpc_error_details, file_parley_v1_errors];
const NOT_FOUND: Result = {
  case: 'errorResponse',
  value: { errorCode: 5, errorMessage: 'not found: list the services of this port' },
};
const EMPTY_REQUEST: Result = {
  case: 'errorResponse',
  value: { errorCode: 3, errorMessage: 'the request is empty: set a field of message_request' },
};

/** Enough to look up every symbol separately. */
const REQUESTS_PER_STREAM_MAX = 2000;
/** The streams of a port take turns at this interval, which bounds the CPU time of reflection. */
const TURN_MS = 2;
const WAITING_MAX = 2048;

export class Reflection {
  readonly #timers: Timers;
  #lastTurn = Promise.resolve();
  #waiting = 0;
  readonly #services: readonly DescService[];
  readonly #files: readonly DescFile[];
  readonly #registry: Registry;
  readonly #encoded = new Map<DescFile, Uint8Array>();

  constructor(services: readonly DescService[], timers: Timers) {
    this.#timers = timers;
    this.#services = services;
    this.#files = addImports([...services.map(({ file }) => file), ...ERROR_FILES]);
    this.#registry = createRegistry(...this.#files);
  }

  /** Serves one stream. It reads the next request only after the transport has taken the previous response. */
  async *serve<T>(
    messages: AsyncIterable<T>,
    decode: (message: T) => ServerReflectionRequest,
  ): AsyncIterable<ServerReflectionResponse> {
    let count = 0;
    for await (const message of messages) {
      if (++count > REQUESTS_PER_STREAM_MAX)
        throw new ParleyError(
          'RATE_LIMITED',
          `a reflection stream serves at most ${REQUESTS_PER_STREAM_MAX} requests: open a new stream`,
        );
      await this.#waitForTurn();
      yield this.#respond(decode(message));
    }
  }

  async #waitForTurn(): Promise<void> {
    // Canceled streams keep their place in the queue, so the limit on open streams does not bound it.
    if (this.#waiting >= WAITING_MAX)
      throw retryError('OVERLOADED', 'too many reflection requests are waiting: retry later');
    this.#waiting++;
    const turn = this.#lastTurn;
    this.#lastTurn = turn.then(() => new Promise((done) => void this.#timers.after(TURN_MS, done)));
    await turn;
    this.#waiting--;
  }

  #respond(request: ServerReflectionRequest): ServerReflectionResponse {
    return create(ServerReflectionResponseSchema, {
      validHost: request.host,
      originalRequest: request,
      messageResponse: this.#runQuery(request.messageRequest),
    });
  }

  #runQuery(query: Query): Result {
    switch (query.case) {
      case 'listServices': {
        const service = this.#services.map(({ typeName }) => ({ name: typeName }));
        return { case: 'listServicesResponse', value: { service } };
      }
      case 'fileByFilename':
        return this.#describeFile(this.#files.find(({ proto }) => proto.name === query.value));
      case 'fileContainingSymbol':
        return this.#describeFile(this.#findSymbol(query.value));
      case 'fileContainingExtension': {
        const type = this.#registry.getMessage(query.value.containingType);
        const extension = type && this.#registry.getExtensionFor(type, query.value.extensionNumber);
        return this.#describeFile(extension?.file);
      }
      case 'allExtensionNumbersOfType':
        return this.#listExtensions(query.value);
      case undefined:
        return EMPTY_REQUEST;
    }
  }

  /** A symbol names a type, a service, a method or a field. */
  #findSymbol(symbol: string): DescFile | undefined {
    const type = this.#registry.get(symbol);
    if (type !== undefined) return type.file;
    const dot = symbol.lastIndexOf('.');
    const parent = this.#registry.get(symbol.slice(0, dot));
    if (parent?.kind !== 'service' && parent?.kind !== 'message') return undefined;
    const members = parent.kind === 'service' ? parent.methods : parent.fields;
    return members.some(({ name }) => name === symbol.slice(dot + 1)) ? parent.file : undefined;
  }

  #describeFile(file: DescFile | undefined): Result {
    if (file === undefined) return NOT_FOUND;
    const fileDescriptorProto = addImports([file]).map((needed) => {
      const bytes = this.#encoded.get(needed) ?? toBinary(FileDescriptorProtoSchema, needed.proto);
      this.#encoded.set(needed, bytes);
      return bytes;
    });
    return { case: 'fileDescriptorResponse', value: { fileDescriptorProto } };
  }

  #listExtensions(baseTypeName: string): Result {
    if (this.#registry.getMessage(baseTypeName) === undefined) return NOT_FOUND;
    const extensionNumber = [...this.#registry].flatMap((type) =>
      type.kind === 'extension' && type.extendee.typeName === baseTypeName ? [type.number] : [],
    );
    return { case: 'allExtensionNumbersResponse', value: { baseTypeName, extensionNumber } };
  }
}

/** Returns the files, followed by their transitive imports. */
function addImports(files: readonly DescFile[]): readonly DescFile[] {
  const all = new Set(files);
  for (const file of all) for (const imported of file.dependencies) all.add(imported);
  return [...all];
}
