/** Opens the camera to scan an invitation. */
import { useState } from 'react';
import { Keyboard } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { Button } from '../ui/controls.tsx';
import { Sheet } from '../ui/sheet.tsx';
import { Scanner } from '../media/scanner.tsx';

export function ScanButton({ onScan }: { onScan: (text: string) => void }) {
  const [isOpen, setOpen] = useState(false);
  const open = (): void => {
    Keyboard.dismiss();
    setOpen(true);
  };
  return (
    <>
      <Button label={strings.scanInvitation} onPress={open} />
      {isOpen && (
        <Sheet title={strings.scanInvitation} onClose={() => setOpen(false)}>
          <Scanner
            onScan={(text) => {
              setOpen(false);
              onScan(text);
            }}
          />
        </Sheet>
      )}
    </>
  );
}
