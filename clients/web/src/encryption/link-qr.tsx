/** The QR code for linking a device. Reserves space in the layout until the code is available. */
import type { ReactNode } from 'react';
import { QrCode } from '../account/qr-code.tsx';
import { strings } from '../i18n/strings.ts';
import { buildDeviceLink, type LinkAction } from '@parley/sdk/internal';

export function LinkQr({ action, code }: { action: LinkAction; code: string }): ReactNode {
  const url = code === '' ? undefined : buildDeviceLink(location.origin, action, code);
  return (
    <div className="link-qr" data-link={url}>
      {url !== undefined && <QrCode text={url} label={strings.linkQrCode} />}
    </div>
  );
}
