/** Forwards a message, after a confirmation if the server could then read encrypted content. */
import { useState } from 'react';
import type { Conversation, EncryptionState } from '../../index.ts';
import { useStore } from '../../react.ts';
import { getForwardRisk } from '../encryption/plaintext-status.ts';

interface ForwardOptions {
  readonly conversation: Conversation;
  readonly messageKey: string;
  readonly phase: EncryptionState['phase'];
  readonly strings: Readonly<
    Record<'askForwardOut' | 'askForwardOutMore' | 'askForwardNew' | 'askForwardNewMore', string>
  >;
  readonly onDone: () => void;
}

interface ForwardWarning {
  readonly question: string;
  readonly detail: string;
  readonly confirm: () => void;
  readonly cancel: () => void;
}

export interface Forward {
  /** Like `warning.confirm`, throws MESSAGE_UNKNOWN if the message has been deleted or has expired. */
  readonly choose: (to: Conversation) => void;
  readonly warning: ForwardWarning | undefined;
}

export function useForward(options: ForwardOptions): Forward {
  const { conversation, messageKey, phase, strings, onDone } = options;
  const [target, setTarget] = useState<Conversation>();
  // A new direct conversation can learn that it will be unencrypted while the warning is open.
  const info = useStore(target?.info);
  const send = (to: Conversation): void => {
    conversation.forward(messageKey, to);
    onDone();
  };
  const choose = (to: Conversation): void =>
    getForwardRisk(conversation.info.get(), to.info.get(), phase) ? setTarget(to) : send(to);
  if (target === undefined || info === undefined) return { choose, warning: undefined };
  const isPlaintext = getForwardRisk(conversation.info.get(), info, phase) === 'plaintext';
  return {
    choose,
    warning: {
      question: isPlaintext ? strings.askForwardOut : strings.askForwardNew,
      detail: isPlaintext ? strings.askForwardOutMore : strings.askForwardNewMore,
      confirm: () => send(target),
      cancel: () => setTarget(undefined),
    },
  };
}
