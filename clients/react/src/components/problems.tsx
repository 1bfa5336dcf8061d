/** The messages that replace a component's content, or appear above it, if something is wrong. */
import { ConnectionError } from '@parley/sdk';
import { useConnection } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { useChatState } from './chat-provider.tsx';
import { describeError } from '../text/reason-text.ts';

export function NotConnected(): ReactNode {
  const { connection, hasUser, retry } = useChatState();
  if (connection.error) return <Problem error={connection.error} retry={retry} />;
  return <Placeholder>{hasUser ? strings.loading : strings.signInToChat}</Placeholder>;
}

interface ProblemProps {
  readonly error: Error;
  readonly retry?: (() => void) | undefined;
  readonly back?: (() => void) | undefined;
}

export function Problem({ error, retry, back }: ProblemProps): ReactNode {
  return (
    <div className="placeholder">
      <p role="alert">{describeProblem(error)}</p>
      {(retry ?? back) && (
        <button type="button" className="button" onClick={retry ?? back}>
          {retry ? strings.tryAgain : strings.backToList}
        </button>
      )}
    </div>
  );
}

/** Cached messages and the composer stay usable below the banner. */
export function ProblemBanner(): ReactNode {
  const { connection, retry } = useChatState();
  // In any other phase, the client retries by itself.
  const isStopped = useConnection().phase === 'stopped';
  if (connection.error === undefined) return null;
  return (
    <div className="status" role="alert">
      <div className="status-tab">
        <span>{describeProblem(connection.error)}</span>
        {isStopped && retry && (
          <button type="button" className="link-button" onClick={retry}>
            {strings.tryAgain}
          </button>
        )}
      </div>
    </div>
  );
}

function describeProblem(error: Error): string {
  if (!(error instanceof ConnectionError)) return describeError(error);
  const { kind, reason } = error;
  return (kind === 'signed-out' && strings.reasons[reason]) || strings.problems[kind];
}

export function Placeholder({ children }: { readonly children: string }): ReactNode {
  return <p className="placeholder">{children}</p>;
}
