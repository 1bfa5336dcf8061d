/** Turns the token grace period on during a database outage, if this node knows which sessions were revoked. */
import type { Logger } from '../../../core/monitoring/observe.ts';

interface GraceSwitchOptions {
  /** Called with the outage's start time when the grace period starts, and with undefined when the outage ends. */
  readonly onChange: (startMs: number | undefined) => void;
  readonly log: Logger;
}

export class GraceSwitch {
  readonly #options: GraceSwitchOptions;
  #startMs: number | undefined;
  #hasPolled = false;
  #isOn = false;

  constructor(options: GraceSwitchOptions) {
    this.#options = options;
  }

  /** Call this once the gateway has received every revocation that a poll found. */
  onPollSuccess(): void {
    this.#hasPolled = true;
    this.setOutage(this.#startMs);
  }

  setOutage(startMs: number | undefined): void {
    const { log, onChange } = this.#options;
    this.#startMs = startMs;
    // A node that has not read the revocations since it started would extend the tokens of revoked sessions.
    if (!this.#hasPolled || this.#isOn === (startMs !== undefined)) return;
    this.#isOn = !this.#isOn;
    if (this.#isOn)
      log.warn('the accounts database is unavailable: expiring access tokens get a grace period');
    else log.info('the accounts database is available again: the token grace period is ending');
    onChange(startMs);
  }
}
