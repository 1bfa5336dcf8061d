/** Runs the example of docs/build/agents.md, and observes an agent's answers. */
import { spawn, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { waitFor } from '../../core/testing/wait-for.ts';
import { MODEL } from '../../services/team/assistant/testing/fake-openai.ts';
import { ROOT } from '../manual/blocks.ts';
import type { TestApplication } from '../system/applications/fixture.ts';
import { TopicReader } from '../harness/users/topic-reader.ts';

export const EXAMPLE: string = join(ROOT, 'docs/examples/agent.mjs');

interface Text {
  readonly body: string;
  readonly entities?: readonly { readonly type: string }[];
}

interface Message {
  readonly senderUserId: string;
  readonly content?: { readonly message?: { readonly text: Text } };
}

export async function startExampleAgent(
  { token, backend }: TestApplication,
  serverUrl: string,
  modelUrl: string,
  key = '',
): Promise<ChildProcess> {
  // A new group starts with the next event, so it must exist before the first question.
  await new TopicReader(serverUrl, token, 'agent').read('message-events');
  const env = {
    CHAT_URL: serverUrl,
    CHAT_TOKEN: token,
    MODEL_URL: modelUrl,
    MODEL_KEY: key,
    MODEL,
  };
  const agent = spawn(process.execPath, [EXAMPLE], { env, stdio: 'inherit' });
  await waitFor(async () => (await backend.request('GET users/agent')).status === 200, 'the agent');
  return agent;
}

/** `path` names a conversation's messages or a thread. */
export async function listAnswers({ backend }: TestApplication, path: string): Promise<Text[]> {
  type Page = { messages?: Message[]; replies?: Message[]; users?: Record<string, string> };
  const { messages, replies, users } = await backend.call<Page>(`GET conversations/${path}`);
  return (messages ?? replies ?? []).flatMap(({ senderUserId, content }) =>
    users?.[senderUserId] === 'agent' ? (content?.message?.text ?? []) : [],
  );
}
