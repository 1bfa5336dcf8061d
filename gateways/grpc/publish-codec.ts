/** The codec of Publish. Plain text sends and commits take the same fast paths as on a WebSocket. */
import type { Fields } from '../../proto/codec.ts';
import {
  BrokerService,
  type PublishRequest,
  type PublishResponse,
} from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import { encodePublishCommit, type CommitFields } from '../../api/codecs/hot-frames.ts';
import { decodeTextPublish } from '../../api/codecs/text-send.ts';
import { createMethodCodec, type MethodCodec, type Received } from './grpc-calls.ts';
import { computeRequestCost } from '../../api/admission/work-budget.ts';
import { countDecodedElements } from '../../api/codecs/decode-request.ts';

export type PublishResult =
  { readonly commit: CommitFields } | Pick<Fields<PublishResponse>, 'error'>;

const codec = createMethodCodec(BrokerService.method.publish);
const costs = new WeakMap<object, number>();
const SEND_COST_MIN = 256;

export const PUBLISH_CODEC: MethodCodec<Received<PublishRequest>, PublishResult> = {
  requestDeserialize: (bytes) => decodeTextPublish(bytes) ?? decodeAndMeasure(bytes),
  responseSerialize: (result) =>
    'commit' in result ? encodePublishCommit(result.commit) : codec.responseSerialize(result),
};

/** Returns a request's cost to the work budget. */
export function getPublishCost(request: Received<PublishRequest>): number {
  const text = 'send' in request ? request.send?.body?.message?.text?.body : undefined;
  return Math.max(SEND_COST_MIN, costs.get(request) ?? text?.length ?? 0);
}

function decodeAndMeasure(bytes: Buffer): Received<PublishRequest> {
  const before = countDecodedElements();
  const request = codec.requestDeserialize(bytes);
  costs.set(request, computeRequestCost(bytes.length, countDecodedElements() - before));
  return request;
}
