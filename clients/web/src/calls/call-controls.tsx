/** The buttons at the bottom of a call, and the choice of devices. */
import type { Call, InputKind } from '@parley/sdk/calls';
import { useStore } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState } from 'react';
import { strings } from '../i18n/strings.ts';
import { describeCallError } from './call-errors.ts';
import { RoundButton } from './round-button.tsx';

interface ControlsProps {
  readonly call: Call;
  readonly speakerId: string;
  readonly setSpeakerId: (id: string) => void;
}

export function CallControls(props: ControlsProps): ReactNode {
  const { call } = props;
  const { video, phase, isCameraUnavailable } = useStore(call);
  const [hasDevices, setHasDevices] = useState(false);
  const [error, setError] = useState('');
  const text = strings.call;
  const notice = error || (isCameraUnavailable && text.cameraUnavailable);
  const disabled = phase === 'starting';
  const report = (change: Promise<void>, message?: string): void => {
    setError('');
    change.catch((thrown: unknown) => setError(message ?? describeCallError(thrown)));
  };
  const isScreen = video === 'screen';
  return (
    <>
      {notice && (
        <p className="call-notice" role="alert">
          {notice}
        </p>
      )}
      {hasDevices && <DeviceFields {...props} report={report} />}
      <div className="call-controls">
        <RoundButton
          icon="settings"
          label={hasDevices ? text.hideDevices : text.devices}
          tone={hasDevices ? 'on' : undefined}
          disabled={disabled}
          onClick={() => setHasDevices(!hasDevices)}
        />
        {'getDisplayMedia' in navigator.mediaDevices && (
          <RoundButton
            icon="screen"
            label={isScreen ? text.stopSharing : text.share}
            tone={isScreen ? 'on' : undefined}
            disabled={disabled}
            onClick={() => report(call.setVideo(isScreen ? 'off' : 'screen'), text.notShared)}
          />
        )}
        <MainControls call={call} report={report} />
      </div>
    </>
  );
}

interface MainControlsProps {
  readonly call: Call;
  /** Shows the error if the change fails. */
  readonly report: (change: Promise<void>) => void;
}

export function MainControls({ call, report }: MainControlsProps): ReactNode {
  const { isMuted, video, phase } = useStore(call);
  const isCamera = video === 'camera';
  const text = strings.call;
  return (
    <>
      <RoundButton
        icon="video"
        label={isCamera ? text.cameraOff : text.cameraOn}
        tone={isCamera ? undefined : 'off'}
        disabled={phase === 'starting'}
        onClick={() => report(call.setVideo(isCamera ? 'off' : 'camera'))}
      />
      <RoundButton
        icon="mic"
        label={isMuted ? text.unmute : text.mute}
        tone={isMuted ? 'off' : undefined}
        onClick={() => call.setMuted(!isMuted)}
      />
      <RoundButton icon="phone" tone="end" label={text.hangUp} onClick={() => call.hangUp()} />
    </>
  );
}

function DeviceFields({
  call,
  speakerId,
  setSpeakerId,
  report,
}: ControlsProps & { readonly report: (change: Promise<void>) => void }): ReactNode {
  const { tracks, video } = useStore(call);
  const [devices, setDevices] = useState<readonly MediaDeviceInfo[]>([]);
  useEffect(() => {
    const { mediaDevices } = navigator;
    const list = (): void => void mediaDevices.enumerateDevices().then(setDevices, () => undefined);
    list();
    mediaDevices.addEventListener('devicechange', list);
    return () => mediaDevices.removeEventListener('devicechange', list);
  }, [video]);
  const renderField = (kind: MediaDeviceKind, input?: InputKind): ReactNode => {
    const options = devices.filter((device) => device.kind === kind && device.deviceId !== '');
    return (
      options.length > 0 && (
        <label>
          {strings.call[kind]}
          <select
            value={input ? tracks[input]?.getSettings().deviceId : speakerId}
            onChange={({ target: { value } }) =>
              input ? report(call.selectDevice(input, value)) : setSpeakerId(value)
            }
          >
            {options.map(({ deviceId, label }) => (
              <option key={deviceId} value={deviceId}>
                {label || strings.call[kind]}
              </option>
            ))}
          </select>
        </label>
      )
    );
  };
  return (
    <div className="call-devices">
      {renderField('audioinput', 'audio')}
      {video !== 'screen' && renderField('videoinput', 'video')}
      {'setSinkId' in HTMLMediaElement.prototype && renderField('audiooutput')}
    </div>
  );
}
