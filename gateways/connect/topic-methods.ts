/** Streams topics over Connect. */
import { setMaxListeners } from 'node:events';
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

export function createTopicMethods(
  calls: UnaryCalls,
  getDrainSignal: () => AbortSignal,
): readonly ServedMethod[] {
  return [
    {
      kind: 'server_streaming',
      descriptor: TopicsService.method.subscribe,
      handle: (request, call) => subscribe(calls, request, call, getDrainSignal()),
    },
  ];
}

async function* subscribe(
  calls: UnaryCalls,
  wrapped: Message,
  { encoding, passage: state, signal }: ServedCall,
  draining: AbortSignal,
): AsyncIterable<Message> {
  setMaxListeners(0, draining);
  let subscribeRequest: Plain<SubscribeTopicRequest>;
  try {
    subscribeRequest = encoding.read(requestCodec, wrapped) as Plain<SubscribeTopicRequest>;
  } catch (error) {
    throw toDecodeError(error);
  }
  const pages = streamTopic(async (from) => {
    const read = calls.run('Topics.Read', { ...subscribeRequest, ...from }, state.context);
    const { response } = await unlessAborted(read, draining);
    return response as Plain<ReadTopicResponse>;
  }, signal);
  for await (const page of pages) yield encoding.write(responseCodec, page);
}

function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason as Error);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
    void work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}
