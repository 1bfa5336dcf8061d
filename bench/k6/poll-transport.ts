/**
 * The long-polling transport. One request waits for incoming frames. Outgoing frames are queued and submitted in
 * batches, one request at a time.
 */
import http from 'k6/http';
import { abortOnRejection } from './metrics.ts';
import { HELLO_ID, type Connector, type ServerFrame } from './transport.ts';
import { URL_BASE } from './environment.ts';

const WAIT_MS = 5000;

interface Answer extends ServerFrame {
  readonly frames?: readonly ServerFrame[];
  readonly last?: number;
  readonly reason?: string;
}

export const connectLongPolling: Connector = (token, onFrame) => {
  let connectionId = '';
  let queued: object[] = [];
  let isSubmitting = false;
  let isOver = false;
  const post = async (what: string, body: object): Promise<Answer> => {
    const headers = { 'content-type': 'application/json', authorization: `Bearer ${token}` };
    const url = `${URL_BASE}/v1/session:${what}`;
    const response = await http.asyncRequest('POST', url, JSON.stringify(body), { headers });
    const answer = response.json() as unknown as Answer;
    // After we close the session, any pending poll fails with an unknown-session error.
    if (response.status !== 200 && !isOver) abortOnRejection(answer.reason ?? response.status_text);
    for (const frame of answer.frames ?? []) onFrame(frame);
    return answer;
  };
  const submit = async (): Promise<void> => {
    if (isSubmitting || connectionId === '') return;
    isSubmitting = true;
    while (queued.length > 0) {
      const frames = queued;
      queued = [];
      await post('submit', { connectionId, frames });
    }
    isSubmitting = false;
  };
  const follow = async (): Promise<void> => {
    const opened = await post('open', { id: HELLO_ID, hello: { push: 'full' } });
    connectionId = opened.ready?.connectionId ?? '';
    onFrame(opened);
    void submit();
    let after = 0;
    while (!isOver)
      after = (await post('poll', { connectionId, after, waitMs: WAIT_MS })).last ?? after;
  };
  const send = (frame: object): void => {
    queued.push(frame);
    void submit();
  };
  void follow();
  return {
    send,
    close: () => {
      isOver = true;
      send({ bye: {} });
    },
  };
};
