/** The unary methods with their types and HTTP mappings, derived from the descriptors in proto/. */
import { getOption, hasOption, type DescMethod, type Message } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import { invariant } from '../../core/invariant.ts';
import { QUERY, type QueryMethod } from '../../core/wire/query.ts';
import { getCodec, type Codec } from '../../proto/codec.ts';
import { DecodeError } from '../../proto/decode-error.ts';
import { getMethodName } from '../../proto/method-name.ts';
import { SERVICES } from '../../proto/methods.ts';
import { QUERY_SCHEMAS } from '../../proto/queries.ts';
import { http } from '../../proto/gen/parley/v1/options_pb.ts';
import { ParleyError, fieldError, wrapError } from '../../core/errors.ts';
import type { MethodName } from '../methods/method-names.ts';
import { hasRule, METHOD_RULES, METHODS, type MethodRule } from '../methods/method-table.ts';

export interface HttpBinding {
  readonly verb: string;
  readonly path: string;
  readonly status: number;
}

/** `Message` is a placeholder for each method's own types. */
interface Method {
  readonly name: MethodName;
  readonly rule: MethodRule;
  readonly input: Codec<Message>;
  readonly output: Codec<Message>;
  /** The descriptor that the two codecs were built from. */
  readonly descriptor: DescMethod;
  readonly http: HttpBinding;
}

interface QueryDescriptor {
  readonly number: number;
  readonly input: Codec<Message>;
  readonly output: Codec<Message>;
}

export const METHOD_TABLE: ReadonlyMap<MethodName, Method> = buildMethodTable();

export function getMethod(name: MethodName): Method {
  const method = METHOD_TABLE.get(name);
  invariant(method !== undefined, 'gateway.method-known', { name });
  return method;
}

export function getRule(descriptor: DescMethod): MethodRule {
  const name = getMethodName(descriptor);
  if (hasRule(name)) return METHOD_RULES[name];
  throw new Error(`${name} has no rule: add a row to api/methods/method-table.ts`);
}

const QUERY_TABLE: ReadonlyMap<QueryMethod, QueryDescriptor> = buildQueryTable();

export function getQuery(name: QueryMethod): QueryDescriptor {
  const form = QUERY_TABLE.get(name);
  invariant(form !== undefined, 'gateway.query-known', { name });
  return form;
}

/** Returns the error for an input that could not be decoded. */
export function toDecodeError(error: unknown): ParleyError {
  if (error instanceof ParleyError) return error;
  if (!(error instanceof DecodeError))
    return wrapError('MALFORMED', 'the input cannot be decoded', error);
  const { path, wanted } = error;
  switch (error.fault) {
    case 'unknown-field':
      return new ParleyError(
        'UNKNOWN_FIELD',
        wanted ? `${path} ${wanted}` : `unknown field "${path}"`,
        { path },
      );
    case 'bad-text':
      return new ParleyError('BAD_TEXT', `${path} is not valid UTF-8`, { field: path });
    case 'bad-field':
      return fieldError(path, `${path} ${wanted || 'has an invalid format'}`);
    case 'malformed':
      return path === ''
        ? new ParleyError('MALFORMED', 'the input cannot be decoded')
        : fieldError(path, `${path} ${wanted || 'cannot be decoded'}`);
  }
}

function buildMethodTable(): Map<MethodName, Method> {
  const table = new Map<MethodName, Method>();
  const descriptors = new Map(
    SERVICES.flatMap(({ methods }) => methods).map((method) => [getRule(method).name, method]),
  );
  for (const name of METHODS) {
    const descriptor = descriptors.get(name);
    invariant(descriptor !== undefined, 'gateway.method-described', { name });
    table.set(name, {
      name,
      rule: METHOD_RULES[name],
      input: getCodec(descriptor.input as GenMessage<Message>),
      output: getCodec(descriptor.output as GenMessage<Message>),
      descriptor,
      http: getHttpBinding(descriptor),
    });
  }
  return table;
}

export function getHttpBinding(method: DescMethod): HttpBinding {
  invariant(hasOption(method, http), 'gateway.method-has-http', { name: method.name });
  const rule = getOption(method, http);
  return { verb: rule.method, path: rule.path, status: rule.status === 0 ? 200 : rule.status };
}

function buildQueryTable(): Map<QueryMethod, QueryDescriptor> {
  const table = new Map<QueryMethod, QueryDescriptor>();
  for (const name of Object.keys(QUERY) as QueryMethod[]) {
    const { input, output } = QUERY_SCHEMAS[name];
    table.set(name, {
      number: QUERY[name],
      input: getCodec<Message>(input),
      output: getCodec<Message>(output),
    });
  }
  return table;
}
