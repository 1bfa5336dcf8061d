/** Serves the server-side API over Connect, gRPC and gRPC-Web. */
import { toDecodeError } from '../../api/codecs/methods.ts';
import type { ServerApiPort } from '../../api/routines/ports.ts';
import { SERVER_METHODS } from '../../api/codecs/server-methods.ts';
import type { ServedMethod } from './served-method.ts';
import { readSafetyHeaders } from '../../api/codecs/server-headers.ts';

export function createServerApiMethods(
  api: Pick<ServerApiPort, 'handleServerCall'>,
): readonly ServedMethod[] {
  return SERVER_METHODS.map(({ descriptor, input, output }) => ({
    kind: 'unary',
    descriptor,
    takesLargeMessage: true,
    handle: async (wrapped, { encoding, passage: state, responseHeader }) => {
      let request: Uint8Array;
      try {
        request = state.largeMessage ?? input.encode(encoding.read(input, wrapped));
      } catch (error) {
        throw toDecodeError(error);
      }
      const { serviceToken = '', address } = state.context;
      const call = { method: descriptor.name, request, address, serviceToken };
      const result = await api.handleServerCall({
        ...call,
        acceptsJson: state.isJson,
        ...(state.isJson && state.largeMessage !== undefined && { json: 'connect' }),
        ...readSafetyHeaders(state.exchange.request.headers),
      });
      for (const [name, value] of Object.entries(result.headers)) responseHeader.set(name, value);
      if (result.isJson !== true) return encoding.write(output, result.response);
      if (!state.isPlain) return encoding.wrap(Buffer.from(result.response));
      state.largeResponse = result.response;
      return encoding.write(output, {});
    },
  }));
}
