/** Catches errors thrown during rendering. Without a boundary, React blanks the whole page. */
import { Component, type ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { useHost } from './host.ts';

interface ErrorBoundaryProps {
  readonly fallback: ReactNode;
  /** When this value changes, the children are rendered again. */
  readonly resetKey?: unknown;
  readonly children: ReactNode;
}

interface ErrorBoundaryState {
  readonly hasFailed: boolean;
  readonly resetKey?: unknown;
}

export class ErrorBoundary extends Component<ErrorBoundaryProps, ErrorBoundaryState> {
  override state: ErrorBoundaryState = { hasFailed: false, resetKey: this.props.resetKey };

  static getDerivedStateFromError(): ErrorBoundaryState {
    return { hasFailed: true };
  }

  static getDerivedStateFromProps(
    { resetKey }: ErrorBoundaryProps,
    state: ErrorBoundaryState,
  ): ErrorBoundaryState | null {
    return resetKey === state.resetKey ? null : { hasFailed: false, resetKey };
  }

  override render(): ReactNode {
    return this.state.hasFailed ? this.props.fallback : this.props.children;
  }
}

/** The fallback for a whole page or pane. */
export function RenderError(): ReactNode {
  const { restart } = useHost();
  return (
    <div className="splash">
      <div className="render-error">
        <p role="alert">{strings.renderFailed}</p>
        {restart && (
          <button type="button" className="button" onClick={restart}>
            {strings.reloadPage}
          </button>
        )}
      </div>
    </div>
  );
}
