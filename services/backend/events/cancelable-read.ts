/** Cancels a topic read when its client disconnects. A signal cannot cross threads, so each read has an ID. */
import { randomUUID } from 'node:crypto';
import { ParleyError } from '../../../core/errors.ts';
import type { TopicCalls, TopicPage } from './contract.ts';

/** Rejects with CANCELED as soon as the signal is aborted, which frees the caller's slot. */
export function readUntilCanceled(
  topics: Pick<TopicCalls, 'readTopic' | 'cancelTopicRead'>,
  serviceToken: string,
  request: Parameters<TopicCalls['readTopic']>[1],
  signal: AbortSignal | undefined,
): Promise<TopicPage> {
  if (signal?.aborted === true) return Promise.reject(canceledError());
  return new Promise((resolve, reject) => {
    const readId = randomUUID();
    const cancel = (): void => {
      reject(canceledError());
      // If this call fails, the read still ends after its wait.
      topics.cancelTopicRead(readId).catch(() => undefined);
    };
    signal?.addEventListener('abort', cancel);
    topics
      .readTopic(serviceToken, request, readId)
      .finally(() => signal?.removeEventListener('abort', cancel))
      .then(resolve, reject);
  });
}

function canceledError(): ParleyError {
  return new ParleyError('CANCELED', 'the client disconnected');
}
