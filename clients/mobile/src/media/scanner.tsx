/** A camera view that reads QR codes. */
import { CameraView, useCameraPermissions } from 'expo-camera';
import { useEffect, useRef, useState } from 'react';
import { AppState, Linking, StyleSheet, View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { Button } from '../ui/controls.tsx';
import { ErrorText, Spinner } from '../ui/screen.tsx';

/** The camera reports a code for as long as it is in view. */
const REPEAT_MS = 2000;

export function Scanner({ onScan }: { onScan: (text: string) => void }) {
  const [permission, request, refresh] = useCameraPermissions({ request: true });
  const [hasFailed, setFailed] = useState(false);
  const last = useRef({ text: '', timeMs: 0 });
  useEffect(() => {
    const subscription = AppState.addEventListener('change', (state) => {
      if (state === 'active') void refresh();
    });
    return () => subscription.remove();
  }, [refresh]);
  if (permission === null) return <Spinner />;
  if (hasFailed) return <ErrorText text={strings.scannerFailed} />;
  if (!permission.granted)
    return (
      <View style={{ gap: 8 }}>
        <ErrorText text={strings.scannerDenied} />
        {permission.canAskAgain ? (
          <Button label={strings.allowCamera} onPress={() => void request()} />
        ) : (
          <Button label={strings.openSystemSettings} onPress={() => void Linking.openSettings()} />
        )}
      </View>
    );
  return (
    <View accessible role="img" aria-label={strings.scannerView} style={styles.frame}>
      <CameraView
        style={{ flex: 1 }}
        barcodeScannerSettings={{ barcodeTypes: ['qr'] }}
        onMountError={() => setFailed(true)}
        onBarcodeScanned={({ data }) => {
          const { text, timeMs } = last.current;
          last.current = { text: data, timeMs: Date.now() };
          if (data !== text || Date.now() - timeMs > REPEAT_MS) onScan(data);
        }}
      />
    </View>
  );
}

const styles = StyleSheet.create({
  frame: {
    alignSelf: 'center',
    width: '100%',
    maxWidth: 320,
    aspectRatio: 1,
    borderRadius: 20,
    overflow: 'hidden',
    backgroundColor: '#000000',
  },
});
