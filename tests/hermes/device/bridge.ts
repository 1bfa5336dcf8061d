/** Calls the services of the test process, and runs the events that it sends. */
import type { Services } from '../services.ts';

declare const callHost: (line: string) => string;
declare const ErrorUtils: { reportFatalError(error: unknown): void };

type Method = Exclude<keyof Services, 'folder' | 'hasSecureStorage' | 'sharedFile'>;
type Result<Name extends Method> = Awaited<ReturnType<Services[Name]>>;
export interface Reply {
  readonly value?: unknown;
  readonly error?: string;
}

const pending = new Map<number, (reply: Reply) => void>();
let lastId = 0;

/** The test sends events by these names. Other files add to them. */
export const handlers: Record<string, (...args: never[]) => unknown> = {
  settle(id: number, reply: Reply) {
    pending.get(id)?.(reply);
    pending.delete(id);
  },
};

export function call<Name extends Method>(
  method: Name,
  ...args: Parameters<Services[Name]>
): Result<Name> {
  return unwrap(send({ method, args })) as Result<Name>;
}

export async function callAsync<Name extends Method>(
  method: Name,
  ...args: Parameters<Services[Name]>
): Promise<Result<Name>> {
  send({ method, args, id: ++lastId });
  return unwrap(await new Promise((resolve) => pending.set(lastId, resolve))) as Result<Name>;
}

/** The host program calls this in a loop. */
export function runNextEvent(): void {
  const [name, ...args] = unwrap(send({ method: 'nextEvent' })) as [string, ...never[]];
  runTask(() => handlers[name]?.(...args));
}

export function runTask(task: () => unknown): void {
  try {
    task();
  } catch (error) {
    ErrorUtils.reportFatalError(error);
  }
}

export function toBase64(bytes: Uint8Array): string {
  let text = '';
  for (let start = 0; start < bytes.length; start += 8192)
    text += String.fromCharCode(...bytes.subarray(start, start + 8192));
  return btoa(text);
}

export function fromBase64(base64: string): Uint8Array<ArrayBuffer> {
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  for (let index = 0; index < text.length; index++) bytes[index] = text.charCodeAt(index);
  return bytes;
}

function send(request: object): Reply {
  return JSON.parse(callHost(JSON.stringify(request))) as Reply;
}

function unwrap({ value, error }: Reply): unknown {
  if (error !== undefined) throw new Error(error);
  return value;
}
