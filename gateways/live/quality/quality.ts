/**
 * Service quality metrics (docs/operate/monitoring.md), implemented as pure counters with an injected clock. Every row
 * and send passes through here, so the hot path avoids allocations.
 */
import type { Clock } from '../../../core/clock.ts';
import { NO_ID } from '../../../core/commands/command.ts';
import { DELAY_BOUNDS_S, Histogram } from '../../../core/monitoring/histogram.ts';
import {
  counter,
  gauge,
  type Metered,
  type MetricSample,
} from '../../../core/monitoring/observe.ts';
import { REASONS } from '../../../core/portable/reasons.ts';
import { RecentMax } from '../../../core/monitoring/recent-max.ts';
import { SlowLog } from '../../../core/monitoring/slow-log.ts';
import type { Caller, Commit } from '../../../api/methods/caller.ts';
import type { QualityObserver, ReportedMarker } from '../../../api/methods/contract.ts';
import { AckSampler, type Recipient } from './ack-sampler.ts';
import { RecentHops } from './recent-hops.ts';

interface PushedRow {
  readonly sequence: number;
  readonly timeMs: number;
}

type CommitListener = (tookMs: number, monotonicMs: number) => void;
type Reporter = Pick<Caller, 'user' | 'device'>;

const DELIVERY = 'parley_gateway_delivery_seconds';
const DELIVERY_HELP =
  'Message latency by stage: log = from send to commit; gateway = from the log timestamp to fan-out; device = until a device acknowledges the message (sampled)';
/** Offline periods longer than this are not counted as connection outages. */
const OUTAGE_MS_MAX = 600_000;

export class QualityMetrics implements Metered, QualityObserver {
  readonly hops: RecentHops = new RecentHops();
  readonly slow: SlowLog;
  readonly #clock: Clock;
  readonly #onCommit: CommitListener | undefined;
  readonly #toLog = new Histogram(DELAY_BOUNDS_S);
  readonly #toGateway = new Histogram(DELAY_BOUNDS_S);
  readonly #toDevice = new Histogram(DELAY_BOUNDS_S);
  readonly #syncs = new Histogram(DELAY_BOUNDS_S);
  readonly #ackSampler = new AckSampler();
  /** A rate misses the first increase of a series that does not start at 0. */
  readonly #rejections = new Map(Object.keys(REASONS).map((reason) => [reason, 0]));
  readonly #recentLoopDelay = new RecentMax();
  #missedPushes = 0;
  #lostMessages = 0;
  #outageMs = 0;
  /** The total duration of closed connections. */
  #connectedMs = 0;
  /** The number of open connections and the sum of their start times. */
  #openCount = 0;
  #startTimeSumMs = 0;
  #maxLoopDelayMs = 0;
  /** The current time, read lazily and cached for the rest of the event loop iteration. */
  #isTimeRead = false;
  #nowMs = 0;
  #monotonicMs = 0;

  constructor(clock: Clock, onCommit?: CommitListener) {
    this.#onCommit = onCommit;
    this.#clock = clock;
    this.slow = new SlowLog(clock);
  }

  /**
   * Called at the end of each event loop iteration. All events in an iteration share one timestamp, because reading the
   * clocks costs more than updating the counters.
   */
  endLoopIteration(): void {
    this.#isTimeRead = false;
  }

  // ---- messages

  /** Committed sends by latency bucket. Unlike `metrics`, this resets no gauge. */
  get sendCounts(): readonly number[] {
    return this.#toLog.counts;
  }

  /** Records the commit of a send that arrived at `beganMs` and was submitted to the log `attempts` times. */
  committed(conversation: Uint8Array, commit: Commit, beganMs: number, attempts: number): void {
    // A retried send gets the original response back, and that may be arbitrarily old.
    if (commit.replayed) return;
    this.#readTime();
    const tookMs = this.#monotonicMs - beganMs;
    this.#toLog.observe(tookMs / 1000);
    this.#onCommit?.(tookMs, this.#monotonicMs);
    // The fields are listed explicitly here and below, because objects built with spread syntax do not share a hidden
    // class, which costs microseconds.
    this.hops.add({
      kind: 'committed',
      sequence: commit.sequence,
      timeMs: this.#nowMs,
      tookMs,
      count: attempts,
      user: NO_ID,
      device: NO_ID,
      conversation,
    });
  }

  /** Called when a row's fan-out to local connections starts. Returns true if its recipients should be reported to `recordPush`. */
  beginFanOut(conversation: Uint8Array, { sequence, timeMs }: PushedRow): boolean {
    this.#readTime();
    return this.#ackSampler.beginFanOut({ conversation, sequence, timeMs }, this.#monotonicMs);
  }

  recordPush(recipient: Recipient): void {
    this.#ackSampler.recordPush(recipient);
  }

  /** Records that the row was sent to this many connections. */
  arrived(conversation: Uint8Array, row: PushedRow, connections: number): void {
    this.#readTime();
    // The timestamp may come from another node whose clock is slightly ahead.
    const tookMs = Math.max(0, this.#nowMs - row.timeMs);
    if (connections > 0) this.#toGateway.observe(tookMs / 1000);
    this.hops.add({
      kind: 'arrived',
      sequence: row.sequence,
      timeMs: this.#nowMs,
      tookMs,
      count: connections,
      user: NO_ID,
      device: NO_ID,
      conversation,
    });
  }

  /** Records a device's acknowledgments. */
  reported(recipient: Recipient, by: Reporter, marks: readonly ReportedMarker[]): void {
    this.#readTime();
    for (const mark of marks) {
      const stampMs = this.#ackSampler.recordAck(recipient, mark);
      if (stampMs !== undefined) this.#toDevice.observe(Math.max(0, this.#nowMs - stampMs) / 1000);
      this.hops.add({
        kind: 'acknowledged',
        sequence: mark.deliveredThrough,
        timeMs: this.#nowMs,
        tookMs: 0,
        count: 1,
        user: by.user,
        device: by.device,
        conversation: mark.conversation,
      });
    }
  }

  onMissedPushes(count: number): void {
    this.#missedPushes += count;
  }

  onLostMessages(count: number): void {
    this.#lostMessages += count;
  }

  // ---- connections

  recordConnect(atMs: number): void {
    this.#openCount++;
    this.#startTimeSumMs += atMs;
  }

  /** Records the end of a connection that opened at `sinceMs`. */
  left(sinceMs: number, atMs: number): void {
    this.#openCount--;
    this.#startTimeSumMs -= sinceMs;
    this.#connectedMs += atMs - sinceMs;
  }

  onSynced(tookMs: number): void {
    this.#syncs.observe(tookMs / 1000);
  }

  outage(ms: number): void {
    this.#outageMs += Math.min(Math.max(0, ms), OUTAGE_MS_MAX);
  }

  recordRejection(reason: string): void {
    this.#rejections.set(reason, (this.#rejections.get(reason) ?? 0) + 1);
  }

  /** Records that a timer on this thread fired `ms` late. */
  recordLoopDelay(ms: number): void {
    this.#maxLoopDelayMs = Math.max(this.#maxLoopDelayMs, ms);
    this.#recentLoopDelay.record(ms, this.#clock.monotonicMs());
    this.slow.record('gateway', ms);
  }

  metrics(): readonly MetricSample[] {
    const monotonicMs = this.#clock.monotonicMs();
    this.#ackSampler.expireOverdue(monotonicMs);
    const delayMs = this.#maxLoopDelayMs;
    this.#maxLoopDelayMs = 0;
    const liveMs = this.#openCount * monotonicMs - this.#startTimeSumMs;
    return [
      ...this.#toLog.samples(DELIVERY, DELIVERY_HELP, { to: 'log' }),
      ...this.#toGateway.samples(DELIVERY, DELIVERY_HELP, { to: 'gateway' }),
      ...this.#toDevice.samples(DELIVERY, DELIVERY_HELP, { to: 'device' }),
      ...this.#syncs.samples(
        'parley_gateway_sync_seconds',
        'Time from the hello of a returning device until it has caught up',
      ),
      ...this.#getAckSamples(),
      counter(
        'parley_gateway_missed_pushes_total',
        'Conversations with updates that a connection missed and received only when it checked',
        this.#missedPushes,
      ),
      counter(
        'parley_gateway_lost_messages_total',
        'Messages that a device had received but that are missing from the log',
        this.#lostMessages,
      ),
      counter(
        'parley_gateway_connected_seconds_total',
        'Total connected time of all devices',
        (this.#connectedMs + liveMs) / 1000,
      ),
      counter(
        'parley_gateway_outage_seconds_total',
        'Client-reported time that devices had a network but could not connect',
        this.#outageMs / 1000,
      ),
      gauge(
        'parley_gateway_loop_delay_longest_ms',
        'Longest gateway event loop delay since the last scrape',
        delayMs,
      ),
      gauge(
        'parley_gateway_loop_delay_recent_ms',
        'Longest gateway event loop delay in the last one to two minutes',
        this.#recentLoopDelay.get(monotonicMs),
      ),
      ...[...this.#rejections].map(([reason, value]) => ({
        ...counter('parley_gateway_refusals_total', 'Rejected requests, by reason', value),
        labels: { reason },
      })),
    ];
  }

  #getAckSamples(): readonly MetricSample[] {
    const { acknowledged, overdue } = this.#ackSampler;
    return Object.entries({ acknowledged, overdue }).map(([outcome, value]) => ({
      ...counter(
        'parley_gateway_checked_deliveries_total',
        'Sampled deliveries to connected devices, by whether they were acknowledged within 30 s',
        value,
      ),
      labels: { outcome },
    }));
  }

  #readTime(): void {
    if (this.#isTimeRead) return;
    this.#isTimeRead = true;
    this.#nowMs = this.#clock.nowMs();
    this.#monotonicMs = this.#clock.monotonicMs();
  }
}
