/** Drives calls in the web client, and checks their media with WebRTC statistics. */
import type { Browser, Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import {
  closeDevice,
  type Device,
  LIGHT_DEVICE,
  openDevice,
  signUp,
  uniqueUsername,
} from './user-actions.ts';

export interface CallUser {
  readonly page: Page;
  readonly device: Device;
  readonly username: string;
}

export interface MediaStatistics {
  readonly audioPackets: number;
  readonly videoFrames: number;
  /** These two show whether stalled video comes from the camera or from an overloaded browser. */
  readonly cameraFrames: number;
  readonly roundTripSeconds: number;
  readonly videoWidth: number;
  readonly isRelayed: boolean;
  /** Changes with each ICE restart. */
  readonly iceUsername: string;
}

interface Scriptable {
  evaluate(script: typeof readStatistics): Promise<MediaStatistics[]>;
}

type RecordingWindow = typeof window & { connections: RTCPeerConnection[] };

const devices: Device[] = [];

export async function createCallUser(
  browser: Browser,
  getUrl: () => string,
  name: string,
): Promise<CallUser> {
  const device = await openDevice(browser, getUrl, {
    ...LIGHT_DEVICE,
    permissions: ['camera', 'microphone'],
  });
  devices.push(device);
  await device.context.addInitScript(recordConnections);
  const username = uniqueUsername('caller');
  return { device, username, page: await signUp(device, username, name) };
}

export async function closeCallUsers(): Promise<void> {
  await Promise.all(devices.splice(0).map(closeDevice));
}

export function press({ page }: CallUser, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).click();
}

/** Runs in the page. It also shrinks the fake video and turns off audio processing, to save CPU time. */
export function recordConnections(): void {
  if (!isSecureContext) return;
  const connections: RTCPeerConnection[] = ((window as RecordingWindow).connections = []);
  window.RTCPeerConnection = class extends window.RTCPeerConnection {
    constructor(configuration?: RTCConfiguration) {
      super(configuration);
      connections.push(this);
    }
  };
  const { mediaDevices } = navigator;
  const video = { width: 160, height: 120, frameRate: 5 };
  const audio = { echoCancellation: false, noiseSuppression: false, autoGainControl: false };
  for (const name of ['getUserMedia', 'getDisplayMedia'] as const) {
    const capture = mediaDevices[name].bind(mediaDevices);
    mediaDevices[name] = (wanted: MediaStreamConstraints = {}) =>
      capture({
        ...wanted,
        ...(wanted.video && { video }),
        ...(wanted.audio === true && { audio }),
      });
  }
}

/** Runs in the page, and returns one entry for each open connection. */
export function readStatistics(): Promise<MediaStatistics[]> {
  const open = (window as RecordingWindow).connections.filter(
    (each) => each.signalingState !== 'closed',
  );
  return Promise.all(
    open.map(async (connection) => {
      const reports: Record<string, unknown>[] = [];
      (await connection.getStats()).forEach((report: Record<string, unknown>) =>
        reports.push(report),
      );
      const count = (kind: string, field: string, type = 'inbound-rtp'): number =>
        Number(
          reports.find((each) => each['type'] === type && each['kind'] === kind)?.[field] ?? 0,
        );
      const pair = reports.find((each) => each['type'] === 'candidate-pair' && each['nominated']);
      const local = reports.find((each) => each['id'] === pair?.['localCandidateId']);
      return {
        audioPackets: count('audio', 'packetsReceived'),
        videoFrames: count('video', 'framesDecoded'),
        cameraFrames: count('video', 'frames', 'media-source'),
        roundTripSeconds: Number(pair?.['currentRoundTripTime'] ?? 0),
        videoWidth: count('video', 'frameWidth'),
        isRelayed: local?.['candidateType'] === 'relay',
        iceUsername: /ice-ufrag:(\S+)/.exec(connection.remoteDescription?.sdp ?? '')?.[1] ?? '',
      };
    }),
  );
}

/** Waits until every page receives new audio and decodes new video from every other page. */
export async function waitForMedia(
  users: readonly { readonly page: Scriptable }[],
  path: 'direct' | 'relay',
): Promise<void> {
  for (const { page } of users) {
    const before = await page.evaluate(readStatistics);
    let latest = before;
    const isFlowing = (now: MediaStatistics, i: number): boolean =>
      now.audioPackets > (before[i]?.audioPackets ?? 0) &&
      now.videoFrames > (before[i]?.videoFrames ?? 0) &&
      now.isRelayed === (path === 'relay');
    await waitFor(
      async () => {
        latest = await page.evaluate(readStatistics);
        return latest.length === users.length - 1 && latest.every(isFlowing);
      },
      () => `${path} media: ${JSON.stringify(latest)}`,
      { intervalMs: 300, timeoutMs: 60_000 },
    );
  }
}
