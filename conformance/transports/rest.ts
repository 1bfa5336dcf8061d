/** Calls unary methods through their HTTP routes. */
import { getOption, type DescMethodUnary } from '@bufbuild/protobuf';
import { http } from '../../proto/gen/parley/v1/options_pb.ts';
import type { CallResult, Call, ClientTransport, Json } from './transport.ts';
import { decodeResponse } from './encoding.ts';
import { fetchJson, parseRejection } from './http-json.ts';

/** The body of a PATCH is the resource itself, not the enclosing request. */
const RESOURCES = ['conversation', 'me', 'user', 'device'] as const;

export function createRest(url: string): ClientTransport {
  return { name: 'REST', hasFreeStart: false, isJson: true, call: (call) => callUnary(url, call) };
}

async function callUnary(url: string, { method, request, token }: Call): Promise<CallResult> {
  const { line, body, ifMatch } = buildRequest(method, request);
  const headers: Record<string, string> = ifMatch === undefined ? {} : { 'if-match': ifMatch };
  const reply = await fetchJson(url, { line, token, headers, ...(body && { body }) });
  if (reply.status >= 400) return { refusal: parseRejection(reply) };
  return { done: decodeResponse(method.output, { json: reply.body }) };
}

interface RestRequest {
  readonly line: string;
  readonly body?: Json;
  readonly ifMatch: string | undefined;
}

/** Fields that appear in the route are substituted into the path. Other fields go in the query or the body. */
export function buildRequest(method: DescMethodUnary, request: Json): RestRequest {
  const rule = getOption(method, http);
  const { ifMatch, ...rest }: Record<string, unknown> = request;
  const path = rule.path.replaceAll(/\{(\w+)\}/g, (_, name: string) => {
    const field = name.replaceAll(/_(\w)/g, (__, letter: string) => letter.toUpperCase());
    const { [field]: value } = rest;
    delete rest[field];
    return encodeURIComponent(String(value));
  });
  const condition = ifMatch === undefined ? undefined : `"${ifMatch as string}"`;
  if (rule.method === 'GET') {
    const query = new URLSearchParams(toQueryParams(rest)).toString();
    return { line: `GET ${path}${query && `?${query}`}`, ifMatch: condition };
  }
  const line = `${rule.method} ${path}`;
  if (rule.method === 'DELETE') return { line, ifMatch: condition };
  const resource = rule.method === 'PATCH' && RESOURCES.find((name) => name in rest);
  if (!resource) return { line, body: rest, ifMatch: condition };
  const { [resource]: fields, ...others } = rest;
  return { line, body: { ...(fields as Json), ...others }, ifMatch: condition };
}

function toQueryParams(fields: Json, prefix = ''): [string, string][] {
  return Object.entries(fields).flatMap(([name, value]): [string, string][] => {
    if (Array.isArray(value)) return value.map((one) => [prefix + name, String(one)]);
    if (typeof value === 'object' && value !== null)
      return toQueryParams(value as Json, `${prefix}${name}.`);
    return [[prefix + name, String(value)]];
  });
}
