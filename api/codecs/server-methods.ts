/** The methods of the server-side API, derived from the descriptors in proto/. */
import { getOption, type DescMethod, type Message } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import { getCodec, type Codec } from '../../proto/codec.ts';
import { ServerService } from '../../proto/gen/parley/server/v1/server_pb.ts';
import { scope } from '../../proto/gen/parley/v1/options_pb.ts';
import { getHttpBinding, getRule, type HttpBinding } from './methods.ts';
import type { MethodRule } from '../methods/method-table.ts';

export interface ServerMethod {
  readonly descriptor: DescMethod;
  readonly rule: MethodRule;
  readonly input: Codec<Message>;
  readonly output: Codec<Message>;
  readonly http: HttpBinding;
  readonly scope: string;
}

/** A larger body is converted on a codec thread, because it would delay the other callers of a shared thread. */
export const INLINE_BYTES_MAX: number = 32 * 1024;

export const SERVER_METHODS: readonly ServerMethod[] = ServerService.methods.map((descriptor) => ({
  descriptor,
  rule: getRule(descriptor),
  input: getCodec(descriptor.input as GenMessage<Message>),
  output: getCodec(descriptor.output as GenMessage<Message>),
  http: getRoute(descriptor),
  scope: getOption(descriptor, scope),
}));

/** Path parameters use the JSON names of their fields, as in the client API. */
function getRoute(descriptor: DescMethod): HttpBinding {
  const binding = getHttpBinding(descriptor);
  let { path } = binding;
  for (const { name, jsonName } of descriptor.input.fields)
    path = path.replace(`{${name}}`, `{${jsonName}}`);
  return { ...binding, path };
}
