/** Converts and checks the large bodies of the server-side API, which can take a second each. */
import { setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { computeRequestCost } from '../../api/admission/work-budget.ts';
import {
  countDecodedElements,
  decodeRequest,
  parseJson,
  requestFromJson,
} from '../../api/codecs/decode-request.ts';
import { toDecodeError } from '../../api/codecs/methods.ts';
import { applySafetyHeaders, getHeaderRule } from '../../api/codecs/server-headers.ts';
import { SERVER_METHODS, type ServerMethod } from '../../api/codecs/server-methods.ts';
import type { ServerApiCall } from '../../api/routines/ports.ts';
import { invariant } from '../../core/invariant.ts';
import { encodeError } from '../../core/wire/link-payload.ts';
import { encodeRestRequest } from '../../gateways/rest/server-request.ts';
import type { BodyCodec } from '../../services/backend/server-api/contract.ts';
import { computeFingerprint } from '../../services/backend/server-api/stored-responses.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { serveCalls } from '../../cluster/links/rpc.ts';
import { createLogger } from '../monitoring/log.ts';

const NICENESS = 8;

const codec: BodyCodec = {
  async checkRequest(call) {
    const method = getServerMethod(call.method);
    const before = countDecodedElements();
    const getCost = (): number =>
      computeRequestCost(call.request.length, countDecodedElements() - before);
    try {
      const bytes = toProtobuf(method, call);
      const request = applySafetyHeaders(
        method.descriptor,
        decodeRequest(method.input, bytes),
        call,
      );
      const cost = getCost();
      const isKeyed =
        getHeaderRule(method.descriptor).key === 'stored' && Boolean(call.idempotencyKey);
      return {
        cost,
        ...(bytes !== call.request && { converted: bytes }),
        ...(isKeyed && { fingerprint: computeFingerprint(method, request) }),
      };
    } catch (error) {
      return { cost: getCost(), error: encodeError(toDecodeError(error)) };
    }
  },
  formatResponse: async (name, response) =>
    Buffer.from(JSON.stringify(getServerMethod(name).output.toJson(response))),
};

function toProtobuf(method: ServerMethod, { request, json }: ServerApiCall): Uint8Array {
  if (json === undefined) return request;
  if (json !== 'connect') return encodeRestRequest(method, request, json);
  return method.input.encode(requestFromJson(method.input, parseJson(request, method.input)));
}

function getServerMethod(name: string): ServerMethod {
  const method = SERVER_METHODS.find(({ descriptor }) => descriptor.name === name);
  invariant(method !== undefined, 'codec-thread.method-known');
  return method;
}

invariant(parentPort !== null, 'codec-thread.is-a-thread');
try {
  // Only Linux applies a priority to one thread instead of the whole process.
  if (process.platform === 'linux') setPriority(NICENESS);
} catch {
  // The process already has a lower priority, or may not change it.
}
serveCalls(parentPort, createLogger(workerData as Config['logLevel'], 'codec'), codec);
