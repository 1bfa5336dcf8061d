/** Says what signing out other devices could lose, and offers the step that prevents the loss. */
import type { HistoryRisk } from '@parley/sdk/internal';
import type { ReactNode } from 'react';
import { useEncryptionSheet } from '@parley/react/internal/encryption/use-encryption-sheet.ts';
import { strings } from '../i18n/strings.ts';

export function describeRemovalRisk(risk: HistoryRisk): string {
  if (risk === 'legacy-key') return strings.recoveryLegacy;
  return risk === 'only-here' ? strings.removalLeavesThis : strings.removalNeedsDevice;
}

/** A locked device cannot create a recovery key. */
export function ProtectHistoryButton({ risk }: { risk: HistoryRisk }): ReactNode {
  const show = useEncryptionSheet();
  const hasKeys = risk === 'only-here' || risk === 'legacy-key';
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
