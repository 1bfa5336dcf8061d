/** The dark modal dialog of the current call, and the avatar and status in its center. */
import { useClient, useInfo } from '@parley/sdk/react';
import { type ReactNode, useLayoutEffect, useRef } from 'react';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { useBack } from '@parley/react/internal/ui/use-back.ts';
import { useTitle } from '@parley/react/internal/names/use-title.ts';

interface CallDialogProps {
  readonly label: string;
  readonly isCompact?: boolean;
  readonly onClose: () => void;
  readonly children: ReactNode;
}

export function CallDialog({ label, isCompact, onClose, children }: CallDialogProps): ReactNode {
  const dialog = useRef<HTMLDialogElement>(null);
  useBack(onClose);
  useLayoutEffect(() => {
    const node = dialog.current;
    node?.showModal();
    // If a button had the focus, a user who is typing could hang up with the space bar.
    node?.focus();
    return () => node?.close();
  }, []);
  return (
    <dialog
      ref={dialog}
      className="call"
      data-compact={isCompact}
      aria-label={label}
      tabIndex={-1}
      onCancel={(e) => {
        if (e.target !== e.currentTarget) return;
        e.preventDefault();
        onClose();
      }}
    >
      {children}
    </dialog>
  );
}

interface CallSummaryProps {
  readonly conversationId: string;
  readonly status: string;
  /** Screen readers announce the status as soon as it appears. */
  readonly isUrgent?: boolean;
  /** Follows the status for screen readers. */
  readonly hint?: string;
}

export function CallSummary({
  conversationId,
  status,
  isUrgent,
  hint,
}: CallSummaryProps): ReactNode {
  const conversation = useClient().conversation(conversationId);
  const { id, peer, picture, kind } = useInfo(conversation);
  const title = useTitle(conversation);
  return (
    <div className="call-summary">
      <FlagAvatar
        id={peer ?? id}
        name={title}
        picture={picture}
        group={kind === 'group'}
        size="big"
      />
      <h2>
        <bdi>{title}</bdi>
      </h2>
      <p role={isUrgent ? 'alert' : 'status'}>
        {status}
        {hint && <span className="sr-only">. {hint}</span>}
      </p>
    </div>
  );
}
