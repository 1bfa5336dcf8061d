/**
 * Test helper: a manually driven client protocol. Each call injects an event and collects the protocol's effects.
 * Routines pause at each request until the test provides a response.
 */
import { FEATURES } from '../../api/methods/features.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, newRawId } from '../../core/ids.ts';
import { getInitialPolicy } from '../../core/rules/permissions.ts';
import { getCodec } from '../../proto/codec.ts';
import { ClientFrameSchema } from '../../proto/gen/parley/client/v1/session_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { getMethod, toDecodeError } from '../../api/codecs/methods.ts';
import type { Caller, Commit } from '../../api/methods/caller.ts';
import { type ConnectionLimits } from '../../api/validation/limits.ts';
import { admitFrame } from '../../api/admission/admit-frame.ts';
import { RateLimiter } from '../../api/admission/request-rate.ts';
import { DEFAULT_LIMITS } from './default-limits.ts';
import type { RoutineRequest, Routine } from '../../api/routines/routine.ts';
import { ClientProtocol } from '../live/protocol/client-protocol.ts';
import type {
  ClientFrame,
  ServerFrame,
  GatewayContext,
  SyncChecks,
} from '../../api/methods/contract.ts';
import type { Effect, RowEvent } from '../live/protocol/contract.ts';
import { encodeSyncToken } from '../../api/sync/sync-token.ts';
import { PolicyCache } from '../../api/methods/policy-cache.ts';

const UNLIMITED = new RateLimiter({ name: '', perMinute: () => Infinity });
const NO_RATE_LIMITS = { live: UNLIMITED, requests: UNLIMITED };

const clientFrames = getCodec(ClientFrameSchema);
const contents = getCodec(ContentSchema);
export const SCRIPT_EPOCH = 1_700_000_000;
const WALL_MS = 1_800_000_000_000;

export function createCaller(user: Uint8Array = newRawId(1), lifeMs: number = 600_000): Caller {
  const [device, session] = [newRawId(2), newRawId(3)];
  return {
    user,
    device,
    session,
    userId: encodeId('usr', user),
    deviceId: encodeId('dev', device),
    sessionId: encodeId('ses', session),
    scopes: [],
    expiresAtMs: WALL_MS + lifeMs,
  };
}

/** A routine that is waiting for responses. */
export interface PendingRoutine {
  readonly asks: readonly RoutineRequest[];
  respond(...answers: readonly unknown[]): void;
  reject(error: ParleyError): void;
}

export class ScriptedProtocol {
  readonly protocol: ClientProtocol;
  readonly caller: Caller;
  readonly features: string[] = [...FEATURES];
  readonly frames: ServerFrame[] = [];
  readonly effects: Effect[] = [];
  readonly running: PendingRoutine[] = [];
  readonly positions: number[] = [0, 0, 0, 0];
  readonly unavailableShards: Set<number> = new Set();
  readonly large: Set<string> = new Set();
  readonly seen: Map<string, number> = new Map();
  /** Running totals of the service quality events that the connection observed. */
  readonly noticed = { syncs: 0, syncMs: 0, missedPushes: 0, lostMessages: 0, outageMs: 0 };
  /** By default, every period ends with an audit. */
  readonly checks: { -readonly [K in keyof SyncChecks]: SyncChecks[K] } = {
    generation: 0,
    deliversLateJoins: () => false,
    isRequired: () => false,
    drawAudit: () => true,
    mayHaveForgotten: () => false,
    checkAll: () => {
      this.checks.generation++;
    },
  };
  connectionCount: number = 1;
  nowMs: number = 1000;
  wallMs: number = WALL_MS;
  getGraceMs: (caller: Caller) => number = () => 0;
  #lastId = 0;

  constructor(
    limits: Partial<ConnectionLimits> = {},
    caller: Caller = createCaller(),
    moderatesMessages = false,
    initialShardCount = 4,
  ) {
    this.caller = caller;
    const context: GatewayContext = {
      limits: { ...DEFAULT_LIMITS, ...limits },
      featureLevel: 1,
      features: this.features,
      shardCount: 4,
      initialShardCount,
      policyCache: new PolicyCache(),
      getPolicy: getInitialPolicy,
      hasSendHook: () => moderatesMessages,
      epoch: () => SCRIPT_EPOCH,
      wallMs: () => this.wallMs,
      getGraceMs: (expired) => this.getGraceMs(expired),
      feedPositions: () => this.positions,
      isShardUnavailable: (shard) => this.unavailableShards.has(shard),
      encodeContent: (content) => contents.encode(content),
      decodeContent: (bytes) => contents.decodeResponse(bytes),
      getMessageBytes: ({ length }) => length,
      hashPayload: () => new Uint8Array(16).fill(9),
      newUuid: () => newRawId(4),
      readRequest: (method, request) => {
        try {
          return getMethod(method).input.fromJson(request ?? {});
        } catch (error) {
          throw toDecodeError(error);
        }
      },
      admitFrame: (method, caller) =>
        admitFrame(method, caller, {
          rates: {
            ...NO_RATE_LIMITS,
            applications: NO_RATE_LIMITS.live,
            applicationUsers: NO_RATE_LIMITS.live,
          },
          surroundings: context,
          nowMs: () => 0,
        }),
      onStatusChange: () => undefined,
      isLargeGroup: (raw) => this.large.has(encodeId('cnv', raw)),
      lastSeenMs: (raw) => this.seen.get(encodeId('cnv', raw)) ?? 0,
      checks: this.checks,
      countConnections: () => this.connectionCount,
      quality: {
        onSynced: (tookMs) => {
          this.noticed.syncs++;
          this.noticed.syncMs += tookMs;
        },
        onMissedPushes: (count) => void (this.noticed.missedPushes += count),
        onLostMessages: (count) => void (this.noticed.lostMessages += count),
        outage: (ms) => void (this.noticed.outageMs += ms),
      },
    };
    this.protocol = new ClientProtocol({
      surroundings: context,
      connectionId: 'con_test',
      nowMs: this.nowMs,
    });
  }

  /** Sends a hello and authenticates it successfully. The remaining startup frames are discarded. */
  connect(hello: object = {}): this {
    this.frame({ id: 1, hello: { token: 't', ...hello } });
    this.completeVerify(this.caller);
    return this;
  }

  completeVerify(outcome: Caller | ParleyError): void {
    const effect = this.take('verify');
    effect.done(outcome, this.nowMs);
    this.#collect();
  }

  /** Sends a frame, given in the protocol's JSON format. */
  frame(json: object): void {
    let frame: ClientFrame;
    try {
      frame = clientFrames.fromJson(json);
    } catch (error) {
      const { id = 0 } = json as { id?: number };
      this.protocol.onMalformed(toDecodeError(error), id, this.nowMs);
      this.#collect();
      return;
    }
    this.protocol.frame(frame, this.nowMs);
    this.#collect();
  }

  /** Sends the frame with a unique ID. Returns the reply if it arrived immediately. */
  request(json: object): ServerFrame | undefined {
    const id = ++this.#lastId + 100;
    this.frame({ id, ...json });
    return this.findReply(id);
  }

  findReply(id: number): ServerFrame | undefined {
    const result = this.effects.find((effect) => effect.is === 'result' && effect.id === id);
    if (result !== undefined) return { id, result: {} };
    return this.frames.find((frame) => frame.id === id);
  }

  /** The kind of each frame emitted so far. */
  get kinds(): string[] {
    return this.frames.map((frame) => Object.keys(frame).find((key) => key !== 'id') ?? '');
  }

  /** Returns a token that this user can resume with. */
  createResumeToken(over: { timeMs?: number; epoch?: number } = {}): string {
    const position = { accountSequence: 3, pairs: [0, 5, 2, 7] };
    return encodeSyncToken(
      { epoch: SCRIPT_EPOCH, timeMs: this.wallMs, position, ...over },
      this.caller.user,
    );
  }

  get lastId(): number {
    return this.#lastId + 100;
  }

  advance(ms: number): void {
    const end = this.nowMs + ms;
    while (this.protocol.wakeAtMs <= end && !this.protocol.isClosed) {
      const before = this.nowMs;
      this.nowMs = Math.max(before, this.protocol.wakeAtMs);
      this.protocol.tick(this.nowMs);
      this.#collect();
      if (this.protocol.wakeAtMs <= this.nowMs) this.nowMs++;
    }
    this.nowMs = end;
    this.wallMs += ms;
  }

  /** Runs an action on the protocol and collects the resulting effects. */
  run<T>(what: (protocol: ClientProtocol) => T): T {
    const result = what(this.protocol);
    this.#collect();
    return result;
  }

  /** Removes and returns the oldest effect of the given kind. */
  take<K extends Effect['is']>(kind: K): Extract<Effect, { is: K }> {
    const at = this.effects.findIndex((effect) => effect.is === kind);
    const [effect] = at < 0 ? [] : this.effects.splice(at, 1);
    if (effect === undefined || effect.is !== kind)
      throw new ParleyError('INVARIANT', `no ${kind} was asked for`);
    return effect as Extract<Effect, { is: K }>;
  }

  count(kind: Effect['is']): number {
    return this.effects.filter((effect) => effect.is === kind).length;
  }

  /** Completes the oldest pending send. */
  commit(outcome: Partial<Commit> | ParleyError): void {
    const effect = this.take('send');
    const whole =
      outcome instanceof ParleyError
        ? outcome
        : { sequence: 1, timeMs: WALL_MS, queued: 0, replayed: false, ...outcome };
    effect.done(whole, this.nowMs);
    this.#collect();
  }

  resolveUsers(unknown: readonly Uint8Array[] | ParleyError = []): void {
    const effect = this.take('unknown-users');
    effect.done(unknown, this.nowMs);
    this.#collect();
  }

  get closed(): number {
    const effect = this.effects.find((one) => one.is === 'close');
    return effect?.is === 'close' ? effect.code : 0;
  }

  #collect(): void {
    for (let effects = this.protocol.takeEffects(); effects.length > 0;) {
      for (const effect of effects) {
        if (effect.is === 'frame') this.frames.push(effect.frame);
        else if (effect.is === 'run') this.#start(effect);
        else this.effects.push(effect);
      }
      effects = this.protocol.takeEffects();
    }
  }

  #start(effect: Extract<Effect, { is: 'run' }>): void {
    const step = (
      move: (routine: Routine<unknown>) => IteratorResult<readonly RoutineRequest[], unknown>,
    ): void => {
      let next: IteratorResult<readonly RoutineRequest[], unknown>;
      try {
        next = move(effect.routine);
      } catch (error) {
        effect.done(error as ParleyError, this.nowMs);
        this.#collect();
        return;
      }
      if (next.done === true) effect.done(next.value, this.nowMs);
      else
        this.running.push({
          asks: next.value,
          respond: (...answers) => {
            this.running.shift();
            step((routine) => routine.next(answers));
          },
          reject: (error) => {
            this.running.shift();
            step((routine) => routine.throw(error));
          },
        });
      this.#collect();
    };
    step((routine) => routine.next([]));
  }
}

export function createRowEvent(
  over: Partial<RowEvent> & { readonly conversationId: string },
): RowEvent {
  return {
    epoch: SCRIPT_EPOCH,
    head: over.sequence ?? 1,
    sequence: 1,
    isLargeGroup: false,
    device: new Uint8Array(16),
    outbox: new Uint8Array(16),
    clientMessageId: new Uint8Array(16),
    ...over,
  };
}
