/** Renames a group inline. */
import type { Conversation } from '@parley/sdk';
import { useMe, useStore } from '@parley/sdk/react';
import { type SubmitEvent, type ReactNode, useState } from 'react';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { describeChannelError } from '@parley/react/internal/channels/channel-errors.ts';
import { strings } from '../i18n/strings.ts';
import { useGroupLabels } from './use-group-labels.ts';
import { canManage } from '@parley/react/internal/info/roles.ts';

const NAME_MAX = 100;

export function GroupName({ conversation }: { conversation: Conversation }): ReactNode {
  const labels = useGroupLabels(conversation);
  const info = useStore(conversation.info);
  const [isEditing, setEditing] = useState(false);
  const [problem, setProblem] = useState<string | undefined>(undefined);
  const me = useMe();
  if (!canManage(info, me) || !info.onServer) return null;
  if (!isEditing) {
    return (
      <button type="button" className="link-button" onClick={() => setEditing(true)}>
        {strings.rename}
      </button>
    );
  }
  const save = async (e: SubmitEvent<HTMLFormElement>): Promise<void> => {
    e.preventDefault();
    const name = readField(e.currentTarget, 'name').trim();
    try {
      if (name !== '' && name !== info.name) await conversation.update({ name });
      setEditing(false);
    } catch (error) {
      setProblem(describeChannelError(error));
    }
  };
  return (
    <form className="section" onSubmit={(e) => void save(e)}>
      <input
        className="input"
        name="name"
        dir="auto"
        autoFocus
        aria-label={labels.name}
        maxLength={NAME_MAX}
        defaultValue={info.name}
        onKeyDown={(e) => {
          if (e.key !== 'Escape') return;
          e.stopPropagation();
          setEditing(false);
        }}
      />
      {problem !== undefined && (
        <p className="error" role="alert">
          {problem}
        </p>
      )}
      <button type="submit" className="button primary">
        {strings.save}
      </button>
    </form>
  );
}
