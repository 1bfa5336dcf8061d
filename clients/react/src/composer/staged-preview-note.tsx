/** Shows the draft's link preview above the text field. */
import type { LinkCard } from '@parley/sdk';
import { type ReactNode, useEffect, useState } from 'react';
import { Icon } from '../ui/icons.tsx';
import { strings } from '../i18n/strings.ts';
import { useFiles } from '../media/files.tsx';
import { LinkPreviewText } from '../media/link-preview.tsx';
import type { StagedPreview } from './staged-preview.ts';

export function StagedPreviewNote({ staged }: { staged: StagedPreview }): ReactNode {
  const { card, dismiss } = staged;
  if (card === undefined) return null;
  const { preview } = card.picture ?? {};
  return (
    <div className="staged-card" role="group" aria-label={strings.linkCard}>
      <StagedImage key={card.url} card={card} preview={preview} />
      <LinkPreviewText card={card} />
      <button
        type="button"
        className="icon-button"
        aria-label={strings.noLinkCard}
        onClick={dismiss}
      >
        <Icon name="close" size={18} />
      </button>
    </div>
  );
}

interface StagedImageProps {
  readonly card: LinkCard;
  readonly preview: string | undefined;
}

function StagedImage({ card, preview }: StagedImageProps): ReactNode {
  const files = useFiles();
  const [url, setUrl] = useState<string | undefined>(undefined);
  const { picture } = card;
  useEffect(() => {
    if (picture === undefined) return undefined;
    let made = '';
    let isOver = false;
    files.open(picture, { conversationId: '', sequence: 0 }).then(
      (file) => {
        if (isOver) return;
        made = URL.createObjectURL(file);
        setUrl(made);
      },
      // On failure, keep the thumbnail.
      () => undefined,
    );
    return () => {
      isOver = true;
      if (made !== '') URL.revokeObjectURL(made);
    };
  }, [files, picture]);
  if (picture === undefined) return null;
  const source = url ?? `data:image/webp;base64,${preview ?? ''}`;
  return <img src={source} alt="" width={52} height={52} />;
}
