/** The menu item and the button that save a message, and the mark on a saved message. */
import { useStore } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useIsReadOnly } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { useToast } from '@parley/react/internal/ui/toasts.tsx';
import type { SaveProps } from '@parley/react/internal/ui/host-user-data.ts';

export function SavedMark(props: SaveProps): ReactNode {
  return (
    useIsSaved(props) && (
      <span className="saved-mark" role="img" title={strings.savedForLater}>
        <Icon name="bookmark" size={12} />
      </span>
    )
  );
}

export function SaveItem(props: SaveProps): ReactNode {
  const { label, toggle } = useSaveAction(props);
  if (useIsReadOnly()) return null;
  return (
    <button type="button" role="menuitem" data-does="later" onClick={toggle}>
      <Icon name="bookmark" />
      {label}
    </button>
  );
}

export function SaveButton(props: SaveProps): ReactNode {
  const { label, toggle } = useSaveAction(props);
  if (useIsReadOnly()) return null;
  return (
    <button
      type="button"
      tabIndex={props.tabIndex}
      title={label}
      aria-label={label}
      onClick={toggle}
    >
      <Icon name="bookmark" size={18} />
    </button>
  );
}

function useSaveAction(props: SaveProps): { label: string; toggle: () => void } {
  const isSaved = useIsSaved(props);
  const showToast = useToast();
  return {
    label: isSaved ? strings.removeFromLater : strings.saveForLater,
    toggle: () => {
      props.close?.();
      props.saved.set(props.conversationId, props.sequence, !isSaved);
      showToast(isSaved ? strings.removedFromLater : strings.savedForLater);
    },
  };
}

function useIsSaved({ saved, conversationId, sequence }: SaveProps): boolean {
  useStore(saved);
  return saved.has(conversationId, sequence);
}
