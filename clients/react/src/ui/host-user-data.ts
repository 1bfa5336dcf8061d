/** The data and controls that the host provides for saved messages and folders. */
import type { UserData } from '@parley/sdk';
import type { ComponentType } from 'react';

export interface SaveProps {
  readonly saved: UserData['saved'];
  readonly conversationId: string;
  readonly sequence: number;
  readonly close?: () => void;
  readonly tabIndex?: number;
}

export type SaveControl = 'SavedMark' | 'SaveItem' | 'SaveButton';

export interface LoadedUserData extends Record<SaveControl, ComponentType<SaveProps>> {
  readonly data: UserData;
  readonly MoveItem: ComponentType<{ conversationId: string; close: () => void }>;
}
