/** The setup data for an authenticator app: a QR code, and the same secret for manual entry. */
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { QrCode } from './qr-code.tsx';

interface TotpSecretProps {
  readonly uri: string;
  readonly secret: string;
}

const GROUP = /.{4}(?=.)/g;

export function TotpSecret({ uri, secret }: TotpSecretProps): ReactNode {
  return (
    <div className="app-secret">
      <QrCode text={uri} label={strings.pictureForApp} />
      <p className="note">{strings.typeSecret}</p>
      <code>{secret.replaceAll(GROUP, '$& ')}</code>
    </div>
  );
}
