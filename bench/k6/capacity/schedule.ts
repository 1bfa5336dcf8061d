/** The settings of a ramp over online users, and the timetable that every part derives from them. */
import { COMMUNITY_USERS } from '../../load/community.ts';
import {
  MINUTE_SECONDS,
  readInteger,
  readText,
  SIZING_P99_MS,
  TIMEOUT_MS,
} from '../run/environment.ts';

/** All parts of a run must have the same values. The keys are the names that the user sets. */
export interface Settings {
  readonly WORKLOAD: 'chat' | 'messenger';
  /** The online users of each step, in all parts together. */
  readonly USERS: readonly number[];
  readonly MINUTES: number;
  readonly MINUTE_SECONDS: number;
  readonly WARM_SECONDS: number;
  readonly CONNECT_RATE: number;
  readonly DELIVERY_P99_MS: number;
  readonly TIMEOUT_SECONDS: number;
  /** Each part may use its own push service. */
  readonly PUSH_URL: 'set' | 'not set';
  readonly PARTS: number;
  /** An ISO 8601 time. Empty if a single run starts after its setup. */
  readonly START: string;
}

/** Times are in milliseconds after the start. */
export interface Period {
  readonly step: number;
  /** Counts from 1. In period 0, the step's new users connect and warm up, so its latency is not checked. */
  readonly minute: number;
  readonly startMs: number;
  readonly endMs: number;
}

export const PUSH_URL: string = readText('PUSH_URL', '').replace(/\/+$/, '');

export function readSettings(): Settings {
  const workload = readText('WORKLOAD', 'chat').toLowerCase();
  if (workload !== 'chat' && workload !== 'messenger')
    throw new TypeError(`WORKLOAD is "${workload}": set it to chat or messenger`);
  const parts = readInteger('PARTS', 1);
  return {
    WORKLOAD: workload,
    USERS: readUsers(parts),
    MINUTES: readInteger('MINUTES', 5),
    MINUTE_SECONDS,
    WARM_SECONDS: readInteger('WARM_SECONDS', 30),
    CONNECT_RATE: readInteger('CONNECT_RATE', 100 * parts),
    DELIVERY_P99_MS: readInteger('DELIVERY_P99_MS', SIZING_P99_MS),
    TIMEOUT_SECONDS: TIMEOUT_MS / 1000,
    PUSH_URL: PUSH_URL === '' ? 'not set' : 'set',
    PARTS: parts,
    START: readStart(parts),
  };
}

export function readPart({ PARTS }: Settings): number {
  const text = readText('PART', PARTS === 1 ? '1' : '');
  const part = Number(text);
  if (Number.isInteger(part) && part >= 1 && part <= PARTS) return part;
  throw new TypeError(
    `PART is "${text}" and PARTS is ${PARTS}: give each run a different PART, from 1 to PARTS`,
  );
}

export function listPeriods(settings: Settings): Period[] {
  const { USERS, MINUTES, WARM_SECONDS, CONNECT_RATE } = settings;
  let endMs = 0;
  return USERS.flatMap((users, step) =>
    Array.from({ length: MINUTES + 1 }, (_, minute) => {
      const connectSeconds = Math.ceil((users - (USERS[step - 1] ?? 0)) / CONNECT_RATE);
      const startMs = endMs;
      endMs += 1000 * (minute === 0 ? connectSeconds + WARM_SECONDS : settings.MINUTE_SECONDS);
      return { step, minute, startMs, endMs };
    }),
  );
}

/** Communities are dealt to the parts in turn, so every part carries its share of every step. */
export function listCommunities({ USERS, PARTS }: Settings, part: number): number[] {
  const all = Array.from({ length: Math.max(...USERS) / COMMUNITY_USERS }, (_, i) => i);
  return all.filter((community) => community % PARTS === part - 1);
}

/** Returns when a community begins to connect, in milliseconds after the start. */
export function getConnectOffsetMs(settings: Settings, community: number): number {
  const { USERS, CONNECT_RATE } = settings;
  const firstUser = community * COMMUNITY_USERS;
  const step = USERS.findIndex((users) => users > firstUser);
  const startMs = listPeriods(settings).find((period) => period.step === step)?.startMs ?? 0;
  return startMs + ((firstUser - (USERS[step - 1] ?? 0)) / CONNECT_RATE) * 1000;
}

function readUsers(parts: number): number[] {
  const text = readText('USERS', '1000,2000,4000,8000');
  const steps = text.split(',').map(Number);
  if (!steps.every((users, i) => users % COMMUNITY_USERS === 0 && users > (steps[i - 1] ?? 0)))
    throw new TypeError(
      `USERS is "${text}": list increasing multiples of ${COMMUNITY_USERS}, such as 5000,10000,15000`,
    );
  if (Math.min(...steps) < parts * COMMUNITY_USERS)
    throw new TypeError(
      `USERS is "${text}", but ${parts} parts need at least ${parts * COMMUNITY_USERS} users: raise the first step or lower PARTS`,
    );
  return steps;
}

function readStart(parts: number): string {
  const text = readText('START', '');
  if (text === '' && parts === 1) return '';
  // Without an offset, each machine would apply its own time zone.
  const startMs = /T.*(Z|[+-]\d\d:\d\d)$/.test(text) ? Date.parse(text) : NaN;
  if (Number.isNaN(startMs))
    throw new TypeError(
      `START is "${text}": give every part the same future time, such as the output of: date -u -d '+15 minutes' +%FT%TZ`,
    );
  return new Date(startMs).toISOString();
}
