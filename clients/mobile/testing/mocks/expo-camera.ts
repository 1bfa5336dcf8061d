/** The camera of `expo-camera`, for QR codes only. Point it at a code with `camera().code`. */
import type { CameraViewProps } from 'expo-camera';
import { createElement, useCallback, useEffect, useState } from 'react';
import { View } from 'react-native';
import { deviceState } from '../device.ts';
import { getPermission, permission, requestPermission } from '../permissions.ts';

/** The module repeats an unchanged result at this interval. */
const THROTTLE_MS = 500;
const BOUNDS = { origin: { x: 0, y: 0 }, size: { width: 0, height: 0 } };

export const camera = deviceState('camera', (): { code?: string | undefined } => ({}));

export function useCameraPermissions({ request: asksAtOnce = false } = {}) {
  const [status, setStatus] = useState<Awaited<ReturnType<typeof getPermission>> | null>(null);
  const get = useCallback(() => getPermission('camera').then(setStatus), []);
  const request = useCallback(() => requestPermission('camera').then(setStatus), []);
  useEffect(() => void (asksAtOnce ? request() : get()), []);
  return [status, request, get];
}

export function CameraView({ barcodeScannerSettings, onBarcodeScanned }: CameraViewProps) {
  useEffect(() => {
    const scan = (): void => {
      const { code } = camera();
      const canRead = barcodeScannerSettings?.barcodeTypes.includes('qr');
      if (code !== undefined && canRead && permission('camera').status === 'granted')
        onBarcodeScanned?.({ type: 'qr', data: code, cornerPoints: [], bounds: BOUNDS });
    };
    const timer = setInterval(scan, THROTTLE_MS);
    return () => clearInterval(timer);
  });
  return createElement(View);
}
