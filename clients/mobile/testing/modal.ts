/** Adds the presentation state and iOS's `onDismiss` to the preset's `Modal`. */
import { jest } from '@jest/globals';
import type * as React from 'react';
import type * as ReactNative from 'react-native';
import { media } from './media-state.ts';

export function createModal({ Modal, Platform }: typeof ReactNative) {
  const { createElement, useEffect } = jest.requireActual<typeof React>('react');
  const state = Object.assign(media(), { modalCount: 0 });
  return function PresentedModal(props: ReactNative.ModalProps) {
    const { visible = true, onDismiss } = props;
    useEffect(() => {
      if (visible) {
        state.modalCount++;
        return () => {
          state.modalCount--;
        };
      }
      const timer = setTimeout(() => Platform.OS === 'ios' && onDismiss?.());
      return () => clearTimeout(timer);
    }, [visible]);
    return createElement(Modal, props);
  };
}
