/** Serves the server-side API on the gRPC port. The dispatcher decodes the requests. */
import { Metadata } from '@grpc/grpc-js';
import { ServerService } from '../../proto/gen/parley/server/v1/server_pb.ts';
import type { ServerApiPort } from '../../api/routines/ports.ts';
import { endSpanAfter, startSpan } from '../http/spans.ts';
import {
  createUnaryHandler,
  readAddress,
  readToken,
  readTraceparent,
  RPC_ATTRIBUTES,
  type GrpcService,
} from './grpc-calls.ts';

export function createServerService(api: Pick<ServerApiPort, 'handleServerCall'>): GrpcService {
  const handlers: GrpcService['handlers'] = {};
  for (const { name: method } of ServerService.methods)
    handlers[method] = createUnaryHandler(async (call) => {
      const { request, metadata } = call;
      const name = `${ServerService.typeName}/${method}`;
      const span = startSpan(name, readTraceparent(metadata), RPC_ATTRIBUTES);
      const address = readAddress(call);
      const serviceToken = readToken(metadata);
      const response = api.handleServerCall({
        method,
        request,
        address,
        serviceToken,
        idempotencyKey: readHeader(metadata, 'idempotency-key'),
        ifMatch: readHeader(metadata, 'if-match'),
      });
      const result = await endSpanAfter(span, response);
      if (Object.keys(result.headers).length > 0)
        call.sendMetadata(Metadata.fromHttp2Headers(result.headers));
      return result.response;
    });
  return { descriptor: ServerService, handlers };
}

function readHeader(metadata: Metadata, name: string): string | undefined {
  const values = metadata.get(name);
  return values.length === 0 ? undefined : values.join(', ');
}
