/** Runs one assistant request while its panel is open. */
import {
  type AssistantInfo,
  type AssistantResult,
  type Conversation,
  getAssistantInfo,
  suggestReplies,
  summarize,
} from '@parley/sdk';
import { useClient } from '@parley/sdk/react';
import { useEffect, useRef, useState } from 'react';
import { useEffectEvent } from '../ui/use-effect-event.ts';
import { preferences } from '../ui/preferences.ts';

export type Task = 'summary' | 'replies';

interface GenerationState {
  readonly phase: 'confirming' | 'running' | 'done' | 'stopped' | 'failed';
  readonly info?: AssistantInfo | undefined;
  readonly result?: AssistantResult;
  readonly error?: unknown;
}

export interface Generation extends GenerationState {
  /** Accepts the destination on display, and starts again. */
  readonly start: () => void;
  readonly stop: () => void;
}

/** No messages are sent until the user has accepted the current destination on this device. */
export function useGeneration(
  task: Task,
  { id, threadRoot }: Conversation,
  from: number | undefined,
): Generation {
  const client = useClient();
  const [state, setState] = useState<GenerationState>({ phase: 'running' });
  const controller = useRef<AbortController>(undefined);
  const consentKey = `parley.assistant.${client.me.get().userId}`;
  const run = async (): Promise<void> => {
    controller.current?.abort();
    const { signal } = (controller.current = new AbortController());
    const update = (change: Partial<GenerationState>): void => {
      if (!signal.aborted) setState((current) => ({ ...current, ...change }));
    };
    try {
      const info = await getAssistantInfo(client);
      update({ info });
      if (preferences.get(consentKey) !== info.host) return update({ phase: 'confirming' });
      const onProgress = (result: AssistantResult): void => update({ result });
      const request = { conversationId: id, threadRoot, signal, onProgress };
      const result = await (task === 'summary'
        ? summarize(client, { ...request, from })
        : suggestReplies(client, request));
      update({ phase: 'done', result });
    } catch (error) {
      update({ phase: 'failed', error });
    }
  };
  const onOpen = useEffectEvent(() => {
    void run();
    return () => controller.current?.abort();
  });
  useEffect(() => onOpen(), []);
  return {
    ...state,
    start: () => {
      if (state.phase === 'confirming' && state.info !== undefined)
        preferences.set(consentKey, state.info.host);
      setState({ phase: 'running', info: state.info });
      void run();
    },
    stop: () => {
      controller.current?.abort();
      setState({ ...state, phase: 'stopped' });
    },
  };
}
