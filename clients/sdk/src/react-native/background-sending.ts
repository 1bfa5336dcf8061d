/** Lets the outbox finish after the user leaves the app, and reminds the user if it cannot. */
import type { HostPort } from '../host.ts';
import type { OutboxEntry } from '../outbox/outbox-entry.ts';
import { Cell, type Store } from '../store.ts';
import type { ParleyDeviceModule } from './native-modules.ts';
import type { PushPort } from './push-port.ts';

interface BackgroundSendingDependencies {
  readonly foreground: Store<boolean>;
  readonly host: Pick<HostPort, 'after' | 'monotonicMs'>;
  readonly device: ParleyDeviceModule | null | undefined;
  readonly getPush: () => PushPort | undefined;
  readonly listOutbox: () => readonly Pick<OutboxEntry, 'key' | 'failed'>[];
  readonly isOffline: () => boolean;
}

/** iOS ends a background task after about 30 s. */
const SENDING_MS = 25_000;
/** A scheduled reminder is due a little later, so that a send in the last second can still cancel it. */
const REMINDER_MS = 30_000;

export class BackgroundSending {
  readonly #deps: BackgroundSendingDependencies;
  readonly #mayConnect: Cell<boolean>;
  /** Set while the app is in the background with unsent messages. */
  #endMs: number | undefined;
  /** The sends that have been pending since the user left. The user has not seen whether they failed. */
  readonly #watched = new Set<string>();
  /** Set until the time is up. */
  #cancelTimer: (() => void) | undefined;
  #unsubscribe: (() => void) | undefined;
  #reminding: Promise<unknown> = Promise.resolve();

  constructor(deps: BackgroundSendingDependencies) {
    this.#deps = deps;
    this.#mayConnect = new Cell(deps.foreground.get());
  }

  /** True in the foreground, and in the background until the outbox is empty or the time is up. */
  get mayConnect(): Store<boolean> {
    return this.#mayConnect;
  }

  /** Call this before the client starts. */
  start(): void {
    this.#unsubscribe ??= this.#deps.foreground.subscribe(() => this.update());
    // An earlier run may have left a reminder.
    this.#remind((push) => push.setUnsentReminder(false));
    this.update();
  }

  /** Keeps the reminder, because the messages are still unsent. */
  stop(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    this.#endMs = undefined;
    this.#endTask();
  }

  /** Call this when the outbox changes. Without a background task, Android pauses timers, so call it for frames too. */
  update(): void {
    if (this.#unsubscribe === undefined) return;
    const { foreground, host, listOutbox } = this.#deps;
    const entries = foreground.get() ? [] : listOutbox();
    const pending = entries.filter(({ failed }) => failed === undefined);
    for (const { key } of pending) this.#watched.add(key);
    if (pending.length === 0) this.#finish(entries.some(({ key }) => this.#watched.has(key)));
    else if (this.#endMs === undefined) this.#begin();
    else if (host.monotonicMs() >= this.#endMs) this.#expire();
  }

  #begin(): void {
    const { host, device, isOffline } = this.#deps;
    this.#endMs = host.monotonicMs() + SENDING_MS;
    device?.beginBackgroundTask();
    this.#cancelTimer = host.after(SENDING_MS, () => this.#expire());
    // The system shows a scheduled reminder even if it has suspended or killed the app.
    if (isOffline()) this.#remind((push) => push.setUnsentReminder(true));
    else this.#remind((push) => push.scheduleUnsentReminder?.(REMINDER_MS));
    this.#mayConnect.set(true);
  }

  /** The reminder of a failed send stays until the user returns. */
  #finish(hasFailed: boolean): void {
    if (hasFailed ? this.#endMs !== undefined : this.#watched.size > 0) {
      this.#remind((push) => push.setUnsentReminder(false));
      if (hasFailed) this.#remind((push) => push.setUnsentReminder(true));
      else this.#watched.clear();
    }
    this.#endMs = undefined;
    this.#mayConnect.set(this.#deps.foreground.get());
    this.#endTask();
  }

  #expire(): void {
    if (this.#cancelTimer === undefined) return;
    this.#remind((push) =>
      push.scheduleUnsentReminder ? undefined : push.setUnsentReminder(true),
    );
    this.#mayConnect.set(false);
    this.#endTask();
  }

  /** iOS suspends the app as soon as the task ends, so the reminder must have changed by then. */
  #endTask(): void {
    if (this.#cancelTimer === undefined) return;
    this.#cancelTimer();
    this.#cancelTimer = undefined;
    void this.#reminding.then(() => {
      if (this.#cancelTimer === undefined) this.#deps.device?.endBackgroundTask();
    });
  }

  /** Runs one change at a time, so that a cancellation cannot overtake its reminder. */
  #remind(change: (push: PushPort) => Promise<void> | undefined): void {
    const push = this.#deps.getPush();
    if (push !== undefined)
      this.#reminding = this.#reminding.then(() => change(push)).catch(() => undefined);
  }
}
