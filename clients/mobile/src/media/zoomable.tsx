/** Zooms and pans its content with two fingers, and reports swipes while it is not zoomed. */
import { type ReactNode, useState } from 'react';
import { Animated, type GestureResponderEvent, StyleSheet } from 'react-native';
import { useWindowDimensions, View } from 'react-native';
import { isMirrored } from '../ui/direction.ts';

export type Swipe = 'next' | 'previous' | 'down';

const SCALE_MAX = 6;
const SWIPE_POINTS = 80;

export function Zoomable(props: { onSwipe: (swipe: Swipe) => void; children: ReactNode }) {
  const { width, height } = useWindowDimensions();
  const [state] = useState(() => ({ x: 0, y: 0, scale: 1, isPinch: false, last: readTouches([]) }));
  const [offset] = useState(() => new Animated.ValueXY());
  const [scale] = useState(() => new Animated.Value(1));
  const draw = (): void => {
    offset.setValue({ x: state.x, y: state.y });
    scale.setValue(state.scale);
  };
  const move = ({ nativeEvent }: GestureResponderEvent): void => {
    const { last } = state;
    const now = (state.last = readTouches(nativeEvent.touches));
    if (now.count !== last.count) return;
    state.isPinch ||= now.count > 1;
    if (last.span > 0) state.scale = clamp((state.scale * now.span) / last.span, 1, SCALE_MAX);
    state.x += now.x - last.x;
    state.y += now.y - last.y;
    draw();
  };
  const end = (): void => {
    const { x, y } = state;
    const canSwipe = state.scale === 1 && !state.isPinch;
    const overflow = (state.scale - 1) / 2;
    state.x = clamp(x, -width * overflow, width * overflow);
    state.y = clamp(y, -height * overflow, height * overflow);
    state.isPinch = false;
    state.last = readTouches([]);
    draw();
    if (!canSwipe || Math.max(Math.abs(x), y) < SWIPE_POINTS) return;
    props.onSwipe(y > Math.abs(x) ? 'down' : x < 0 === isMirrored ? 'previous' : 'next');
  };
  const transform = [{ translateX: offset.x }, { translateY: offset.y }, { scale }];
  return (
    <View
      testID="zoomable"
      style={{ flex: 1, overflow: 'hidden' }}
      onStartShouldSetResponder={() => true}
      onResponderTerminationRequest={() => false}
      onResponderMove={move}
      onResponderRelease={end}
      onResponderTerminate={end}
    >
      <Animated.View style={[StyleSheet.absoluteFill, { transform }]}>
        {props.children}
      </Animated.View>
    </View>
  );
}

function readTouches(touches: ArrayLike<{ pageX: number; pageY: number }>) {
  const [a = { pageX: 0, pageY: 0 }, b = a] = Array.from(touches);
  const span = Math.hypot(a.pageX - b.pageX, a.pageY - b.pageY);
  return { count: touches.length, x: (a.pageX + b.pageX) / 2, y: (a.pageY + b.pageY) / 2, span };
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, value));
}
