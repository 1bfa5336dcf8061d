import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';

interface FileProblemProps {
  readonly failure: string | undefined;
  readonly tabIndex?: number;
  readonly onRetry: () => void;
}

/** The cause of a failed download, with a button that resumes it. */
export function FileProblem({ failure, tabIndex, onRetry }: FileProblemProps): ReactNode {
  if (failure === undefined) return null;
  return (
    <p className="file-problem" role="status">
      {failure}{' '}
      <button type="button" className="link-button" tabIndex={tabIndex} onClick={onRetry}>
        {strings.retry}
      </button>
    </p>
  );
}
