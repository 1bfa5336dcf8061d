/** Describes the load of a script, and calculates when each message is due. */
import type { Workload } from '../../load/sizing-workloads.ts';
import { readInteger } from './environment.ts';

export interface Plan {
  readonly name: string;
  readonly transport: string;
  /** The number of conversations. Each conversation has one sender. */
  readonly conversations: number;
  /** The size of the group. If absent, the conversations are DMs. */
  readonly members?: number;
  /** Mixes DMs and groups, and makes devices ping, refresh and reconnect as rarely as real ones. */
  readonly workload?: Workload;
  readonly seconds: number;
  /** The run consists of this many steps of equal length, and the report has one point for each step. */
  readonly steps: number;
  /** The total sends per second in each step of an open loop. Empty for a closed loop. */
  readonly rates: readonly number[];
  /** The maximum number of sends in flight per sender. */
  readonly window: number;
  readonly ackP99Ms: number;
  /** Undefined if the receivers have no live connection. */
  readonly deliveryP99Ms: number | undefined;
  /** If set, the run is divided into this many equal periods, and each must meet `deliveryP99Ms`. */
  readonly minutes?: number;
  /** A ramp is meant to overload the server, so only `requiredStep` must meet the latency thresholds. */
  readonly ramp?: { readonly requiredStep: number };
  readonly storms?: { readonly count: number; readonly offlineMs: number };
}

interface PlanDefaults extends Pick<Plan, 'name' | 'transport' | 'conversations'> {
  readonly seconds?: number;
  readonly rate?: number;
  readonly p99Ms?: number;
  readonly deliveryP99Ms?: number;
}

const STEPS_MAX = 20;
/** The server's default limit for sends in flight per conversation. */
const OPEN_LOOP_WINDOW = 32;
/** A step is sustained if the server acknowledges at least this share of the offered rate. */
export const SUSTAINED_SHARE = 0.9;

/** Applies the user's settings to a script's defaults. */
export function readPlan({ name, transport, conversations, ...defaults }: PlanDefaults): Plan {
  const seconds = readInteger('SECONDS', defaults.seconds ?? 10);
  const rate = readInteger('RATE', defaults.rate ?? 0, defaults.rate === undefined ? 0 : 1);
  const steps = Math.min(seconds, STEPS_MAX);
  return {
    name,
    transport,
    conversations,
    seconds,
    steps,
    rates: rate === 0 ? [] : Array.from({ length: steps }, () => rate),
    window: readInteger('WINDOW', rate === 0 ? 8 : OPEN_LOOP_WINDOW),
    ackP99Ms: readInteger('ACK_P99_MS', defaults.p99Ms ?? 1000),
    deliveryP99Ms: readInteger('DELIVERY_P99_MS', defaults.deliveryP99Ms ?? defaults.p99Ms ?? 1000),
  };
}

/** Returns the number of users in the first `conversations` conversations. Each user is in one conversation. */
export function countUsers(plan: Plan, conversations: number = plan.conversations): number {
  const { groupShare = 0, groupMembers = 2 } = plan.workload ?? {};
  const groups = Math.floor(conversations * groupShare);
  return groups * groupMembers + (conversations - groups) * (plan.members ?? 2);
}

export function countVirtualUsers(plan: Plan): number {
  return Math.min(readInteger('HOLDERS', 10), countUsers(plan) - plan.conversations);
}

export function countStepMessages(plan: Plan, step: number): number {
  return ((plan.rates[step] ?? 0) * plan.seconds) / plan.steps;
}

/** Returns the number of messages that an open loop sends, or 0 for a closed loop. */
export function countMessages(plan: Plan): number {
  return Math.floor((plan.rates.reduce((sum, rate) => sum + rate, 0) * plan.seconds) / plan.steps);
}

/** Returns when the run's message with this index is due, in milliseconds after the start. */
export function getDueOffsetMs(plan: Plan, index: number): number {
  let step = 0;
  let rest = index;
  while (step < plan.steps - 1 && rest >= countStepMessages(plan, step))
    rest -= countStepMessages(plan, step++);
  const position = step + rest / countStepMessages(plan, step);
  return Math.round((position * plan.seconds * 1000) / plan.steps);
}
