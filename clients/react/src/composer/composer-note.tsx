/** The note above the field. It indicates that the user is replying or editing, or that the text can no longer be sent. */
import type { Conversation, Draft, Timeline } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import type { ReactNode, RefObject } from 'react';
import { markDirection } from '@parley/sdk/portable/text/text-direction';
import { Icon } from '../ui/icons.tsx';
import { useName } from '../names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { getRowSummary } from '../timeline/row-text.ts';

interface ComposerNoteProps {
  readonly conversation: Conversation;
  readonly timeline: Timeline;
  readonly field: RefObject<HTMLTextAreaElement | null>;
  readonly onCancelEdit: () => void;
  readonly closed: string | undefined;
  readonly draft: Draft;
}

export function ComposerNote(props: ComposerNoteProps): ReactNode {
  const { closed, draft, conversation } = props;
  if (closed !== undefined) {
    return (
      <p className="composer-note" role="status">
        {closed} {strings.keptToCopy}
      </p>
    );
  }
  if (draft.editOf !== undefined) {
    return (
      <div className="composer-note">
        <Icon name="edit" size={18} />
        <span className="grow">{strings.editing}</span>
        <button type="button" className="link-button" onClick={props.onCancelEdit}>
          {strings.cancel}
        </button>
      </div>
    );
  }
  if (draft.replyTo === undefined) return null;
  return (
    <div className="composer-note">
      <Icon name="reply" size={18} />
      <ReplyPreview timeline={props.timeline} messageKey={draft.replyTo} />
      <button
        type="button"
        className="icon-button"
        aria-label={strings.noReply}
        onClick={() => {
          conversation.draft.set({ text: draft.text });
          props.field.current?.focus();
        }}
      >
        <Icon name="close" size={18} />
      </button>
    </div>
  );
}

interface ReplyPreviewProps {
  readonly timeline: Timeline;
  readonly messageKey: string;
}

function ReplyPreview({ timeline, messageKey }: ReplyPreviewProps): ReactNode {
  const client = useClient();
  const row = useStore(timeline).rows.find((each) => each.key === messageKey);
  const message = row?.is === 'message' ? row : undefined;
  const name = useName(message?.sender);
  return (
    <span className="grow answered">
      <b>
        {message?.mine === true
          ? strings.replyToYourself
          : strings.replyTo(name || strings.someone)}
      </b>
      <span className="clip" dir="auto">
        {message === undefined ? '…' : markDirection(getRowSummary(message, client))}
      </span>
    </span>
  );
}
