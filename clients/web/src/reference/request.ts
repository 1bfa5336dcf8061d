/** Builds a test request from the form values, along with the equivalent shell command. */
import type { Operation } from './document.ts';

export interface FormValues {
  /** The form values, keyed by parameter name. Parameters with an empty value are omitted. */
  readonly values: ReadonlyMap<string, string>;
  readonly body: string;
}

export interface TestRequest {
  readonly method: string;
  /** Path and query. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
}

export function buildRequest(operation: Operation, filled: FormValues): TestRequest {
  let target = operation.path;
  const query = new URLSearchParams();
  const headers: Record<string, string> = {};
  for (const { name, in: place } of operation.parameters) {
    const value = filled.values.get(name) ?? '';
    if (place === 'path') target = target.replace(`{${name}}`, encodeURIComponent(value));
    else if (value !== '' && place === 'query') query.set(name, value);
    else if (value !== '') headers[name.toLowerCase()] = value;
  }
  if (query.size > 0) target += `?${query.toString()}`;
  const request = { method: operation.verb, target, headers };
  if (operation.request === undefined) return request;
  headers['content-type'] = 'application/json';
  return { ...request, body: filled.body };
}

/** The command reads the token from a shell variable, so that users do not end up pasting a live token into a script. */
export function toCurl(request: TestRequest, origin: string, needsToken: boolean): string {
  const { method, target, headers, body } = request;
  const parts = [`curl -X ${method} ${shellQuote(origin + target)}`];
  if (needsToken) parts.push('-H "authorization: Bearer $TOKEN"');
  for (const [name, value] of Object.entries(headers))
    parts.push(`-H ${shellQuote(`${name}: ${value}`)}`);
  if (body !== undefined) parts.push(`-d ${shellQuote(body)}`);
  return parts.join(' \\\n  ');
}

function shellQuote(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`;
}
