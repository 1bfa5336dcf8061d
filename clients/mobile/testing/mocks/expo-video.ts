import { createElement, useEffect, useMemo } from 'react';
import { Platform, View } from 'react-native';
import { createImage } from '../../../../tests/browser/mobile/phone-media.ts';
import { canPlay, media, SharedObject } from '../media-state.ts';
import { ImageRef } from './expo-image-manipulator.ts';

class VideoPlayer extends SharedObject {
  readonly uri: string;
  status = 'loading';
  playing = false;

  constructor(uri: string) {
    super();
    this.uri = uri;
    void this.#load();
  }

  play(): void {
    this.assertUsable();
    this.playing = true;
    media().players.push(this);
  }

  pause(): void {
    this.assertUsable();
    this.playing = false;
  }

  override release(): void {
    this.playing = false;
    super.release();
  }

  async generateThumbnailsAsync(times: number[]): Promise<ImageRef[]> {
    if (Platform.OS === 'ios' && this.status === 'loading') return [];
    if (!canPlay(this.uri, Platform.OS)) throw new Error('Failed to generate a thumbnail');
    const bytes = await createImage(160, 90);
    return times.map(() => new ImageRef({ bytes, width: 160, height: 90 }));
  }

  async #load(): Promise<void> {
    await new Promise((resolve) => setTimeout(resolve));
    const isPlayable = this.uri.startsWith('file:')
      ? canPlay(this.uri, Platform.OS)
      : await fetch(this.uri).then(
          ({ ok, headers }) =>
            ok && (Platform.OS === 'android' || headers.get('content-type') !== 'video/webm'),
          () => false,
        );
    this.status = isPlayable ? 'readyToPlay' : 'error';
    this.emit('statusChange', { status: this.status, oldStatus: 'loading' });
  }
}

export const createVideoPlayer = (uri: string) => new VideoPlayer(uri);

export function useVideoPlayer(uri: string): VideoPlayer {
  const player = useMemo(() => new VideoPlayer(uri), [uri]);
  useEffect(() => () => player.release(), [player]);
  return player;
}

export const VideoView = () => createElement(View);
