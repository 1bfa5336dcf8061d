import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';

interface ErrorMessageProps {
  readonly text: string | undefined;
  readonly onRetry?: () => void;
}

/** Renders nothing without a text. */
export function ErrorMessage({ text, onRetry }: ErrorMessageProps): ReactNode {
  if (!text) return null;
  return (
    <p className="error" role="alert">
      {onRetry ? `${text} ` : text}
      {onRetry && (
        <button type="button" className="link-button" onClick={onRetry}>
          {strings.retry}
        </button>
      )}
    </p>
  );
}
