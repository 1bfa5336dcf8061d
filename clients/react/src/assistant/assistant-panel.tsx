/** Shows a summary or suggested replies. It is not modal, so it stays open while the user follows citations. */
import type { AssistantResult, Conversation } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import { type ReactNode, useId } from 'react';
import { Icon } from '../ui/icons.tsx';
import { useHost } from '../ui/host.ts';
import { useBack } from '../ui/use-back.ts';
import { strings } from '../i18n/strings.ts';
import { describeError, getMetadata } from '../text/reason-text.ts';
import { type Generation, type Task, useGeneration } from './use-generation.ts';
import { isImeKey } from '../ui/ime.ts';

interface PanelProps {
  readonly task: Task;
  readonly conversation: Conversation;
  readonly from: number | undefined;
  readonly onEdit: (reply: string) => void;
  readonly onSend: (reply: string) => void;
  readonly onClose: () => void;
}

const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/;

export function AssistantPanel(props: PanelProps): ReactNode {
  const { task, conversation, onClose } = props;
  const text = strings.assistant;
  const generation = useGeneration(task, conversation, props.from);
  const { phase, info, result } = generation;
  const startLabel = phase === 'confirming' ? text.confirm : strings.tryAgain;
  useBack(onClose);
  return (
    <div
      className="assistant-panel"
      role="group"
      aria-label={text[task]}
      onKeyDown={(e) => {
        if (e.key !== 'Escape' || isImeKey(e.nativeEvent)) return;
        e.stopPropagation();
        onClose();
      }}
    >
      <div className="assistant-row">
        <strong className="grow">{text[task]}</strong>
        <button
          type="button"
          className="link-button"
          onClick={phase === 'running' ? generation.stop : generation.start}
        >
          {phase === 'running' ? text.stop : startLabel}
        </button>
        <button
          type="button"
          className="icon-button"
          aria-label={strings.close}
          autoFocus
          onClick={onClose}
        >
          <Icon name="close" />
        </button>
      </div>
      <div className="assistant-body">
        {result && <Summary conversation={conversation} result={result} />}
        {result?.replies.map((reply) => (
          <Reply {...props} key={reply} reply={reply} />
        ))}
        <Status {...generation} />
      </div>
      {info && (
        <p className={phase === 'confirming' ? undefined : 'note'}>
          {text.destination(info.model, LOOPBACK.test(info.host) ? undefined : info.host)}{' '}
          {text.disclaimer}
        </p>
      )}
    </div>
  );
}

function Status({ phase, result, error }: Generation): ReactNode {
  const text = strings.assistant;
  if (phase === 'confirming') return null;
  if (phase === 'failed')
    return (
      <p className="error" role="alert">
        {text.failures[getMetadata(error)['failure'] ?? ''] ?? describeError(error)}
      </p>
    );
  const isEmpty = result?.sources.length === 0;
  return (
    <p className={phase === 'done' && !isEmpty ? 'sr-only' : 'note'} role="status">
      {isEmpty ? text.noMessages : text[phase]}
    </p>
  );
}

function Summary({
  conversation,
  result,
}: {
  conversation: Conversation;
  result: AssistantResult;
}): ReactNode {
  const text = strings.assistant;
  const { id, threadRoot } = conversation;
  const { summary, sources } = result;
  const { openThread, openConversation } = useHost();
  if (summary.length === 0) return null;
  const show = (sequence: number | undefined): void =>
    threadRoot ? openThread?.(id, threadRoot, sequence) : openConversation?.(id, sequence);
  return (
    <>
      <p className="assistant-summary" dir="auto">
        {summary.map((part, i) => {
          if ('text' in part) return part.text;
          const label = sources.indexOf(part.sequence) + 1;
          return (
            <button
              type="button"
              key={i}
              aria-label={text.source(label)}
              onClick={() => show(part.sequence)}
            >
              {label}
            </button>
          );
        })}
      </p>
      <p className="note">
        <button type="button" className="link-button" onClick={() => show(sources[0])}>
          {text.basedOn(sources.length)}
        </button>{' '}
        {result.inputTruncated && text.inputTruncated}{' '}
        {result.outputTruncated && text.outputTruncated}
      </p>
    </>
  );
}

function Reply({ conversation, reply, onEdit, onSend }: PanelProps & { reply: string }): ReactNode {
  const id = useId();
  const isComposerFree = useStore(conversation.draft).editOf === undefined;
  return (
    <div className="assistant-row assistant-reply">
      <p
        className="grow"
        id={id}
        dir="auto"
        onClick={isComposerFree ? () => onEdit(reply) : undefined}
      >
        {reply}
      </p>
      {isComposerFree && (
        <button
          type="button"
          className="link-button"
          aria-describedby={id}
          onClick={() => onEdit(reply)}
        >
          {strings.edit}
        </button>
      )}
      <button
        type="button"
        className="link-button"
        aria-describedby={id}
        onClick={() => onSend(reply)}
      >
        {strings.send}
      </button>
    </div>
  );
}
