/** Says what signing out other devices could lose, and offers the step that prevents the loss. */
import type { HistoryRisk, RecoveryOutlook } from '@parley/sdk/internal';
import type { ReactNode } from 'react';
import { useEncryptionSheet } from '@parley/react/internal/encryption/use-encryption-sheet.ts';
import { strings } from '../i18n/strings.ts';
import { CodeForm } from './code-form.tsx';

export function describeRemovalRisk(risk: HistoryRisk): string {
  return risk === 'only-here' ? strings.removalLeavesThis : strings.removalNeedsDevice;
}

/** A locked device cannot create a recovery key. */
export function ProtectHistoryButton({ risk }: { risk: HistoryRisk }): ReactNode {
  const show = useEncryptionSheet();
  const hasKeys = risk === 'only-here';
  return (
    <button
      type="button"
      className="button primary"
      onClick={() => show(hasKeys ? 'recovery' : 'unlock')}
    >
      {hasKeys ? strings.makeRecoveryCode : strings.unlock}
    </button>
  );
}

/** Says what the action does to the recovery key, and lets the user keep a key that is at risk. */
export function RecoveryWarning({ status, confirm }: RecoveryOutlook): ReactNode {
  if (status === 'kept')
    return (
      <p className="note" role="status">
        {strings.recoveryKept}
      </p>
    );
  if (status !== 'at-risk') return null;
  return (
    <>
      <p role="alert">
        <b>{strings.recoveryAtRisk}</b>
      </p>
      <CodeForm
        label={strings.recoveryKey}
        note={strings.recoveryCodeHint}
        act={strings.keepRecoveryKey}
        wrong={strings.wrongRecoveryCode}
        submit={confirm}
      />
    </>
  );
}
