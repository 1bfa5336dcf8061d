/** A link preview. The image is included in the message, so the site is contacted only when a user follows the link. */
import type { LinkCard, MessageRow } from '@parley/sdk';
import { type CSSProperties, type ReactNode, useRef } from 'react';
import { toSafeHref } from '@parley/sdk/markup';
import { BlurredPreview, useNearViewport } from './attachments.tsx';
import { LINK_PREVIEW_INDEX, useOpenedFile } from './files.tsx';

interface LinkPreviewProps {
  readonly row: MessageRow;
  /** Whether the row is the timeline's tab stop. */
  readonly isActive: boolean;
}

/** Images larger than a site icon span the full width of the preview. */
const WIDE_MIN = 320;
const WIDE_RATIO_MIN = 1.3;
const RATIO_MAX = 2.4;

export function LinkPreview({ row, isActive }: LinkPreviewProps): ReactNode {
  const { card } = row.content ?? {};
  const href = toSafeHref(card?.url ?? '');
  if (row.deleted || card === undefined || href === undefined) return null;
  return (
    <a
      className="card-of-link"
      data-wide={isWide(card)}
      href={href}
      target="_blank"
      rel="noopener noreferrer"
      tabIndex={isActive ? 0 : -1}
      draggable={false}
    >
      {card.picture !== undefined && <PreviewImage row={row} card={card} />}
      <LinkPreviewText card={card} />
    </a>
  );
}

/** Shows the site that the link actually points to, not the name that the page claims for itself. */
export function LinkPreviewText({ card }: { card: LinkCard }): ReactNode {
  return (
    <span className="card-words">
      <span className="card-title" dir="auto">
        {card.title}
      </span>
      {card.description !== undefined && (
        <span className="card-more" dir="auto">
          {card.description}
        </span>
      )}
      <span className="card-site clip" dir="ltr">
        {getSiteName(card.url)}
      </span>
    </span>
  );
}

function PreviewImage({ row, card }: { row: MessageRow; card: LinkCard }): ReactNode {
  const box = useRef<HTMLSpanElement>(null);
  const { url } = useOpenedFile(
    { row, index: LINK_PREVIEW_INDEX },
    useNearViewport(box),
    'thumbnail',
  );
  const { width = 1, height = 1 } = card.picture ?? {};
  const ratio = Math.min(RATIO_MAX, width / height);
  const style: CSSProperties = isWide(card) ? { aspectRatio: String(ratio) } : {};
  return (
    <span ref={box} className="card-picture" style={style}>
      {card.picture !== undefined && <BlurredPreview file={card.picture} />}
      {url !== undefined && <img src={url} alt="" decoding="async" draggable={false} />}
    </span>
  );
}

function isWide({ picture }: LinkCard): boolean {
  const { width = 0, height = 1 } = picture ?? {};
  return width >= WIDE_MIN && width / height >= WIDE_RATIO_MIN;
}

function getSiteName(url: string): string {
  return URL.canParse(url) ? new URL(url).host.replace(/^www\./, '') : '';
}
