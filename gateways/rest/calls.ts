/** Calls unary methods with JSON requests and responses. The REST routes and the plain API are built on top of this. */
import type { JsonObject } from '../../proto/json-value.ts';
import { getMethod } from '../../api/codecs/methods.ts';
import type { Routine } from '../../api/routines/routine.ts';
import type { RoutineRunner } from '../../api/runtime/routine-runner.ts';
import type { GatewayContext } from '../../api/methods/contract.ts';
import type { MethodName } from '../../api/methods/method-names.ts';
import { UnaryCalls } from '../../api/runtime/unary-calls.ts';
import { requestFromJson } from '../../api/codecs/decode-request.ts';
import type { Admission } from '../../api/admission/admission.ts';
import type { Fields } from './request-input.ts';
import type { CallerContext } from '../../api/methods/caller.ts';

export interface CallResult {
  readonly json: JsonObject;
  /** True if the write had already been applied. */
  readonly replayed: boolean;
}

export class JsonCalls {
  readonly #calls: UnaryCalls;
  readonly #admission: Admission;

  constructor(runner: RoutineRunner, context: GatewayContext, admission: Admission) {
    this.#admission = admission;
    this.#calls = new UnaryCalls(runner, context);
  }

  runRoutine<T>(routine: Routine<T>, context: CallerContext): Promise<T> {
    return this.#calls.runRoutine(routine, context);
  }

  /** Can reject with any of the method's error reasons. */
  async call(method: MethodName, fields: Fields, context: CallerContext): Promise<CallResult> {
    const { input, output } = getMethod(method);
    const request = this.#admission.meter(context, 0, () => requestFromJson(input, fields));
    const { response, replayed } = await this.#calls.run(method, request, context);
    // `toJson` reads protobuf bytes as well as plain objects.
    const json = this.#admission.meterResponse(context, () =>
      output.toJson(response as Uint8Array),
    );
    return { json, replayed };
  }
}
