/** The WebRTC connection to one participant. Only one side ever creates offers, so offers cannot collide. */
import type { HostPort } from '../host.ts';
import type { CallPeer, LinkFailure, Participant } from './call-interface.ts';
import { coalesce } from './coalesce.ts';
import type { LocalMedia } from './local-media.ts';
import { CANDIDATES_MAX, type Signal } from './signal.ts';
import { limitVideo } from './video-limits.ts';

interface LinkOptions {
  readonly peer: Participant;
  readonly isOfferer: boolean;
  readonly host: HostPort;
  readonly media: LocalMedia;
  /** Returns the configuration with the latest TURN credential. */
  readonly getConfiguration: () => RTCConfiguration;
  readonly send: (signal: Signal) => Promise<void>;
  readonly countPeers: () => number;
  readonly onChange: () => void;
  readonly onDisconnect: () => void;
}

const DISCONNECTED_MS = 2_000;
const RELAY_OVERDUE_MS = 5_000;
const RESTART_MS = 10_000;
const ATTEMPT_MS = 20_000;
const FAILURE_MS = 30_000;

export class PeerLink {
  readonly #options: LinkOptions;
  readonly #connection: RTCPeerConnection;
  readonly #addedCandidates = new Set<string>();
  #local = { round: 0, sdp: '', candidates: [] as string[] };
  #remote: Signal | undefined;
  #version = 1;
  #appliedVersion = 0;
  #ackedVersion = 0;
  #needsRestart = false;
  #hasRelay = false;
  #wasConnected = false;
  #connectedAtMs: number;
  #negotiatedAtMs: number;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.#connection = new RTCPeerConnection(options.getConfiguration());
    this.#connectedAtMs = this.#negotiatedAtMs = options.host.monotonicMs();
  }

  start(): void {
    const connection = this.#connection;
    connection.addEventListener('icecandidate', ({ candidate }) => {
      if (!candidate?.candidate) return;
      const isRelay = candidate.candidate.includes(' typ relay');
      this.#hasRelay ||= isRelay;
      // Relay candidates arrive last, so a device with many interfaces must leave room for them.
      if (this.#local.candidates.length >= CANDIDATES_MAX / (isRelay ? 1 : 1.5)) return;
      this.#local.candidates.push(candidate.candidate);
      this.#publish();
    });
    connection.addEventListener('connectionstatechange', () => {
      this.#wasConnected ||= this.#isConnected;
      if (connection.connectionState === 'disconnected') this.#options.onDisconnect();
      this.#options.onChange();
    });
    if (!this.#options.isOfferer) return;
    // With both kinds negotiated at the start, turning on the camera needs no new offer.
    for (const kind of ['audio', 'video']) connection.addTransceiver(kind);
    this.restart();
  }

  close(): void {
    this.#connection.close();
  }

  get peer(): CallPeer {
    const pending = this.#wasConnected ? 'reconnecting' : 'connecting';
    const tracks = this.#connection.getReceivers().map(({ track }) => [track.kind, track] as const);
    return {
      ...this.#options.peer,
      connection: this.#isConnected ? 'connected' : pending,
      isRelayOverdue: this.diagnose(RELAY_OVERDUE_MS) === 'turn-failed',
      failure: this.diagnose(FAILURE_MS),
      isMuted: this.#remote?.isMuted ?? false,
      video: this.#remote?.video ?? 'off',
      tracks: Object.fromEntries(tracks),
    };
  }

  receive(signal: Signal): void {
    this.#ackedVersion = Math.max(this.#ackedVersion, signal.ack);
    if (signal.version > (this.#remote?.version ?? 0)) this.#remote = signal;
    if (signal.needsAck) this.#negotiate();
  }

  updateMedia(): void {
    this.#version++;
    this.#negotiate();
  }

  /** Looks for a new network path. Media keeps using the current one, if any. */
  restart(): void {
    this.#negotiatedAtMs = this.#options.host.monotonicMs();
    this.#needsRestart = true;
    this.#version++;
    this.#negotiate();
  }

  /** Call this periodically. It limits video, repeats an unacknowledged signal and restarts a broken connection. */
  tick(): void {
    const nowMs = this.#options.host.monotonicMs();
    if (this.#isConnected) this.#connectedAtMs = nowMs;
    const { media, countPeers } = this.#options;
    // The next tick retries after a failure.
    limitVideo(this.#connection, media.video, countPeers()).catch(() => undefined);
    // A restart discards the current attempt, so a slow peer must get time to finish it.
    if (this.#ackedVersion < this.#version) return this.#transmit();
    const isBroken = ['disconnected', 'failed'].includes(this.#connection.connectionState);
    const isDue = nowMs - this.#negotiatedAtMs > (isBroken ? RESTART_MS : ATTEMPT_MS);
    if (isDue && nowMs - this.#connectedAtMs > DISCONNECTED_MS) this.restart();
  }

  get #isConnected(): boolean {
    return this.#connection.connectionState === 'connected';
  }

  #publish(): void {
    this.#version++;
    this.#transmit();
  }

  readonly #transmit = coalesce(async () => {
    if (this.#connection.signalingState === 'closed') return;
    const { isMuted, video } = this.#options.media;
    const signal = {
      ...this.#local,
      isMuted,
      video,
      version: this.#version,
      ack: this.#appliedVersion,
      needsAck: this.#ackedVersion < this.#version,
      needsRestart: this.#needsRestart,
    };
    // A later tick sends it again.
    await this.#options.send(signal).catch(() => undefined);
  });

  readonly #negotiate = coalesce(async () => {
    try {
      if (this.#remote !== undefined) await this.#applyRemote(this.#remote);
      await this.#attachTracks();
      const canOffer = this.#options.isOfferer && this.#connection.signalingState === 'stable';
      if (canOffer && this.#needsRestart) {
        this.#renewCredential();
        const { round } = this.#local;
        await this.#setLocal(
          round + 1,
          await this.#connection.createOffer({ iceRestart: round > 0 }),
        );
      }
      this.#transmit();
      this.#options.onChange();
    } catch {
      // The peer repeats the unacknowledged signal. If it never works, the link reports a failure.
    }
  });

  async #applyRemote({ version, round, sdp, candidates, needsRestart }: Signal): Promise<void> {
    const connection = this.#connection;
    const { isOfferer } = this.#options;
    if (!isOfferer && round > this.#local.round) {
      this.#renewCredential();
      await connection.setRemoteDescription({ type: 'offer', sdp });
      await this.#attachTracks();
      await this.#setLocal(round, await connection.createAnswer());
    }
    if (round > 0 && round === this.#local.round) {
      if (connection.signalingState === 'have-local-offer')
        await connection.setRemoteDescription({ type: 'answer', sdp });
      this.#needsRestart ||= isOfferer && needsRestart;
      for (const candidate of candidates) {
        if (this.#addedCandidates.has(candidate) || this.#addedCandidates.size >= CANDIDATES_MAX)
          continue;
        this.#addedCandidates.add(candidate);
        this.#negotiatedAtMs = this.#options.host.monotonicMs();
        // All media is bundled on the first section. One unusable candidate does not affect the others.
        connection.addIceCandidate({ candidate, sdpMLineIndex: 0 }).catch(() => undefined);
      }
    }
    this.#appliedVersion = version;
  }

  async #setLocal(round: number, description: RTCSessionDescriptionInit): Promise<void> {
    await this.#connection.setLocalDescription(description);
    this.#local = { round, sdp: description.sdp ?? '', candidates: [] };
    this.#addedCandidates.clear();
    this.#needsRestart = false;
    this.#negotiatedAtMs = this.#options.host.monotonicMs();
    this.#version++;
  }

  async #attachTracks(): Promise<void> {
    for (const transceiver of this.#connection.getTransceivers().slice(0, 2)) {
      const { audio, video } = this.#options.media.tracks;
      const track = (transceiver.receiver.track.kind === 'audio' ? audio : video) ?? null;
      transceiver.direction = 'sendrecv';
      if (transceiver.sender.track !== track) await transceiver.sender.replaceTrack(track);
    }
  }

  #renewCredential(): void {
    try {
      this.#connection.setConfiguration(this.#options.getConfiguration());
    } catch {
      // A browser that cannot change its ICE servers restarts with the original credential.
    }
  }

  /** Returns the likely cause if the link has been down for at least this long. */
  diagnose(downMs: number): LinkFailure | undefined {
    const { host, getConfiguration } = this.#options;
    if (this.#isConnected || host.monotonicMs() - this.#connectedAtMs < downMs) return undefined;
    if (this.#wasConnected) return 'lost';
    if (this.#connection.remoteDescription === null) return 'no-signal';
    if (getConfiguration().iceServers?.length === 0) return 'no-turn';
    return this.#hasRelay ? 'no-route' : 'turn-failed';
  }
}
