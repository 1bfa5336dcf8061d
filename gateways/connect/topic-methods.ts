/** Streams topics over Connect. */
import type { Message } from '@bufbuild/protobuf';
import { getCodec, type Plain } from '../../proto/codec.ts';
import {
  SubscribeTopicRequestSchema,
  SubscribeTopicResponseSchema,
  TopicsService,
  type ReadTopicResponse,
  type SubscribeTopicRequest,
} from '../../proto/gen/parley/events/v1/events_pb.ts';
import { toDecodeError } from '../../api/codecs/methods.ts';
import { streamTopic } from '../../api/runtime/topic-stream.ts';
import type { UnaryCalls } from '../../api/runtime/unary-calls.ts';
import type { ServedCall, ServedMethod } from './served-method.ts';

const requestCodec = getCodec(SubscribeTopicRequestSchema);
const responseCodec = getCodec(SubscribeTopicResponseSchema);

export function createTopicMethods(calls: UnaryCalls): readonly ServedMethod[] {
  return [
    {
      kind: 'server_streaming',
      descriptor: TopicsService.method.subscribe,
      handle: (request, call) => subscribe(calls, request, call),
    },
  ];
}

async function* subscribe(
  calls: UnaryCalls,
  wrapped: Message,
  { encoding, passage: state, signal }: ServedCall,
): AsyncIterable<Message> {
  let subscribeRequest: Plain<SubscribeTopicRequest>;
  try {
    subscribeRequest = encoding.read(requestCodec, wrapped) as Plain<SubscribeTopicRequest>;
  } catch (error) {
    throw toDecodeError(error);
  }
  const pages = streamTopic(async (from) => {
    const { response } = await calls.run(
      'Topics.Read',
      { ...subscribeRequest, ...from },
      state.context,
    );
    return response as Plain<ReadTopicResponse>;
  }, signal);
  for await (const page of pages) yield encoding.write(responseCodec, page);
}
