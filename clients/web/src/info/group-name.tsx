/** Renames a group inline. */
import type { Conversation } from '@parley/sdk';
import { useMe, useStore } from '@parley/sdk/react';
import { type ReactNode, useState } from 'react';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { describeChannelError } from '@parley/react/internal/channels/channel-errors.ts';
import { NAME_CODE_POINTS_MAX } from '@parley/sdk/portable/limits';
import { strings } from '../i18n/strings.ts';
import { useGroupLabels } from './use-group-labels.ts';
import { canManage } from '@parley/sdk/internal';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { ErrorMessage } from '@parley/react/internal/ui/error-message.tsx';
import { isImeKey } from '@parley/react/internal/ui/ime.ts';

export function GroupName({ conversation }: { conversation: Conversation }): ReactNode {
  const labels = useGroupLabels(conversation);
  const info = useStore(conversation.info);
  const [isEditing, setEditing] = useState(false);
  const { submit, error: problem } = useAction(describeChannelError);
  const me = useMe();
  if (!canManage(info, me) || !info.onServer) return null;
  if (!isEditing) {
    return (
      <button type="button" className="link-button" onClick={() => setEditing(true)}>
        {strings.rename}
      </button>
    );
  }
  const save = async (form: HTMLFormElement): Promise<void> => {
    const name = readField(form, 'name').trim();
    if (name !== '' && name !== info.name) await conversation.update({ name });
    setEditing(false);
  };
  return (
    <form className="section" onSubmit={submit(save)}>
      <input
        className="input"
        name="name"
        dir="auto"
        autoFocus
        aria-label={labels.name}
        maxLength={NAME_CODE_POINTS_MAX}
        defaultValue={info.name}
        onKeyDown={(e) => {
          if (e.key !== 'Escape' || isImeKey(e.nativeEvent)) return;
          e.stopPropagation();
          setEditing(false);
        }}
      />
      <ErrorMessage text={problem} />
      <button type="submit" className="button primary">
        {strings.save}
      </button>
    </form>
  );
}
