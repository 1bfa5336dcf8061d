/** A device's calls. Each call is retried until it receives a final response. */
import { REASONS, type Reason } from '../../core/portable/reasons.ts';
import type { DeviceConnection, DeviceTime } from './device-environment.ts';
import type { Json } from './wire.ts';

export type ResponseCallback = (answer: Json | undefined, reason: string) => void;

interface Call {
  readonly method: string;
  readonly request: Json;
  readonly done: ResponseCallback;
  frameId: number;
}

const CALL_RETRY_MS = 120;

export class DeviceCalls {
  readonly #time: DeviceTime;
  readonly #line: DeviceConnection;
  readonly #calls: Call[] = [];

  constructor(time: DeviceTime, line: DeviceConnection) {
    this.#time = time;
    this.#line = line;
  }

  get unanswered(): number {
    return this.#calls.length;
  }

  /** `done` receives the response or the error reason. */
  call(method: string, request: Json, done: ResponseCallback): void {
    const call = { method, request, done, frameId: 0 };
    this.#calls.push(call);
    if (this.#line.isReady) this.#transmit(call);
  }

  /** Drops a call whose response is no longer needed. */
  cancel(request: Json | undefined): void {
    const i = this.#calls.findIndex((one) => one.request === request);
    if (i >= 0) this.#calls.splice(i, 1);
  }

  ready(): void {
    for (const call of [...this.#calls]) this.#transmit(call);
  }

  onDisconnect(): void {
    for (const call of this.#calls) call.frameId = 0;
  }

  onResponse(frameId: number, answer: Json): void {
    const i = this.#calls.findIndex((one) => one.frameId === frameId);
    if (i >= 0) this.#calls.splice(i, 1)[0]?.done(answer, '');
  }

  /** Returns false if there is no call with this frame ID. */
  onRejection(frameId: number, reason: string): boolean {
    const call = this.#calls.find((one) => one.frameId === frameId);
    if (call === undefined) return false;
    if (isFinal(reason)) {
      this.#calls.splice(this.#calls.indexOf(call), 1);
      call.done(undefined, reason);
      return true;
    }
    call.frameId = 0;
    this.#time.after(CALL_RETRY_MS, () => {
      if (this.#line.isReady && call.frameId === 0 && this.#calls.includes(call))
        this.#transmit(call);
    });
    return true;
  }

  #transmit(call: Call): void {
    const { method, request } = call;
    call.frameId = this.#line.request({ call: { method, request } });
  }
}

/** Whether a retry would fail with the same error. */
export function isFinal(reason: string): boolean {
  const rule = REASONS[reason as Reason];
  return (
    rule === undefined || rule.retry === 'never' || rule.retry === 'fix' || rule.retry === 'reread'
  );
}
