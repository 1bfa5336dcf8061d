/** A QR code. It is dark on light in both themes, because some phones cannot scan other colors. */
import { buildQrPath } from '@parley/sdk/internal';
// The full library needs a Shift JIS decoder, which Hermes lacks.
import { generate } from 'lean-qr/nano';
import { useMemo } from 'react';
import { StyleSheet, View } from 'react-native';
import { Path, Svg } from 'react-native-svg';

export function QrCode({ text, label }: { text: string; label: string }) {
  const { viewBox, path } = useMemo(() => buildQrPath(generate(text)), [text]);
  return (
    <View accessible role="img" aria-label={label} style={styles.frame}>
      <Svg width={220} height={220} viewBox={viewBox}>
        <Path d={path} fill="#000000" />
      </Svg>
    </View>
  );
}

const styles = StyleSheet.create({
  frame: { alignSelf: 'center', padding: 6, borderRadius: 14, backgroundColor: '#ffffff' },
});
