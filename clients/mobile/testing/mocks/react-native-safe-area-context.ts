/** The insets of a phone with a notch. The real provider renders nothing until native code has measured them. */
import { createContext, type ReactNode } from 'react';

export { View as SafeAreaView } from 'react-native';

const insets = { top: 47, bottom: 34, left: 0, right: 0 };
const frame = { x: 0, y: 0, width: 390, height: 844 };

export const initialWindowMetrics = { insets, frame };
export const SafeAreaInsetsContext = createContext(insets);
export const SafeAreaFrameContext = createContext(frame);
export const SafeAreaProvider = ({ children }: { children: ReactNode }) => children;
export const useSafeAreaInsets = () => insets;
export const useSafeAreaFrame = () => frame;
