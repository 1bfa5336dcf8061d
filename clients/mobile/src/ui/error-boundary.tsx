/** Catches errors thrown during rendering. Without a boundary, React Native ends the app. */
import { Component, type ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { Button } from './controls.tsx';
import { describeError } from './errors.ts';
import { EmptyState, Screen } from './screen.tsx';

interface ErrorBoundaryProps {
  readonly renderError: (text: string, retry: () => void) => ReactNode;
  readonly children: ReactNode;
}

export class ErrorBoundary extends Component<ErrorBoundaryProps, { text: string | undefined }> {
  override state: { text: string | undefined } = { text: undefined };

  static getDerivedStateFromError(error: unknown) {
    return { text: describeError(error) };
  }

  override render(): ReactNode {
    const { text } = this.state;
    if (text === undefined) return this.props.children;
    return this.props.renderError(text, () => this.setState({ text: undefined }));
  }
}

interface ScreenBoundaryProps {
  readonly onBack?: (() => void) | undefined;
  readonly children: ReactNode;
}

export function ScreenBoundary({ onBack, children }: ScreenBoundaryProps) {
  const renderError = (text: string, retry: () => void) => (
    <Screen>
      <EmptyState title={strings.screenFailed} text={text}>
        <Button label={strings.tryAgain} onPress={retry} />
        {onBack && <Button label={strings.back} onPress={onBack} />}
      </EmptyState>
    </Screen>
  );
  return <ErrorBoundary renderError={renderError}>{children}</ErrorBoundary>;
}
