/** Shows a PDF one page at a time, so that memory use does not depend on its length. */
import { type ReactNode, useEffect, useEffectEvent, useRef, useState } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { strings } from '../i18n/strings.ts';
import { openPdf, type PdfDocument, ViewerError } from './pdf-document.ts';
import type { PdfPagesProps } from '@parley/react/internal/ui/host.ts';
import './pdf-pages.css';

export function PdfPages({ blob, onError }: PdfPagesProps): ReactNode {
  const text = strings.writing.file;
  const [pdf, setPdf] = useState<PdfDocument>();
  const [number, setNumber] = useState(1);
  const [shown, setShown] = useState(0);
  const holder = useRef<HTMLDivElement>(null);
  const fail = useEffectEvent((error: unknown) => onError(describePdfError(error)));
  useEffect(() => {
    const opening = new AbortController();
    openPdf(blob, opening.signal).then(setPdf, (error: unknown) => {
      if (!opening.signal.aborted) fail(error);
    });
    return () => opening.abort();
  }, [blob]);
  useEffect(() => {
    let isCurrent = true;
    const show = (page: Node | string): void => {
      if (!isCurrent) return;
      holder.current?.replaceChildren(page);
      holder.current?.scroll(0, 0);
      setShown(number);
    };
    // The other pages may still be readable.
    pdf?.drawPage(number).then(show, () => show(strings.writing.file.damaged));
    return () => {
      isCurrent = false;
    };
  }, [pdf, number]);
  const count = pdf?.pageCount ?? 0;
  const renderStep = (to: number, icon: 'back' | 'next', label: string): ReactNode => (
    <button
      type="button"
      className="icon-button"
      aria-label={label}
      // A disabled button would lose the focus.
      aria-disabled={to < 1 || to > count}
      onClick={() => to >= 1 && to <= count && setNumber(to)}
    >
      <Icon name={icon} />
    </button>
  );
  return (
    <>
      {/* oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- the arrow keys scroll the page */}
      <div ref={holder} className="pdf-page" tabIndex={0} aria-busy={shown !== number} />
      <div className="pdf-steps">
        {renderStep(number - 1, 'back', text.previousPage)}
        <span role="status">{shown === 0 ? strings.loading : text.page(number, count)}</span>
        {renderStep(number + 1, 'next', text.nextPage)}
      </div>
    </>
  );
}

function describePdfError(error: unknown): string {
  const text = strings.writing.file;
  if (error instanceof ViewerError) return text.noViewer;
  return error instanceof Error && error.name === 'PasswordException' ? text.locked : text.damaged;
}
