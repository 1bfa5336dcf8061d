/** Serves admin.v1 to operators who authenticate with an account or token instead of running a command on the server itself. */
import type { Message } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import { getCodec } from '../../proto/codec.ts';
import { AdminService } from '../../proto/gen/parley/admin/v1/admin_pb.ts';
import { toDecodeError } from '../../api/codecs/methods.ts';
import type { OperatorCall, OperatorPort } from '../../api/routines/ports.ts';
import { FRAME_BYTES_MAX } from '../../api/validation/limits.ts';
import type { ServedMethod } from './served-method.ts';
import { unsupportedConditionError } from '../../api/codecs/server-headers.ts';
import type { CallerContext } from '../../api/methods/caller.ts';

export function createOperatorMethods(operators: OperatorPort): readonly ServedMethod[] {
  return AdminService.methods.map((descriptor) => {
    const input = getCodec(descriptor.input as GenMessage<Message>);
    const output = getCodec(descriptor.output as GenMessage<Message>);
    return {
      kind: 'unary',
      descriptor,
      policy: {
        callers: 'services',
        rate: 'requests',
        bytesMax: FRAME_BYTES_MAX,
        authorize: (context) =>
          operators.authorizeOperatorCall(describeCall(descriptor.name, context)),
      },
      handle: async (wrapped, { encoding, passage: state }) => {
        let request: Uint8Array;
        try {
          request = input.encode(encoding.read(input, wrapped));
        } catch (error) {
          throw toDecodeError(error);
        }
        if (state.exchange.request.headers['if-match'] !== undefined)
          throw unsupportedConditionError(descriptor);
        const call = { ...describeCall(descriptor.name, state.context), request };
        return encoding.write(output, output.decode(await operators.handleOperatorCall(call)));
      },
    };
  });
}

function describeCall(
  method: string,
  { caller, serviceToken = '', address }: CallerContext,
): Omit<OperatorCall, 'request'> {
  const { userId = '', sessionId = '' } = caller ?? {};
  return { method, address, userId, sessionId, serviceToken };
}
