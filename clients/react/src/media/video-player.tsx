/** Only the poster is loaded at first. The video itself is loaded when the user plays it. */
import type { Attachment } from '@parley/sdk';
import { type ReactNode, useState } from 'react';
import { Icon } from '../ui/icons.tsx';
import { strings } from '../i18n/strings.ts';
import { useToast } from '../ui/toasts.tsx';
import { describeFileError } from './file-error.ts';
import { formatDuration } from './file-kind.ts';
import { type FileRef, useConversationScope, useFiles, useOpenedFile } from './files.tsx';
import { ProgressRing } from './progress-ring.tsx';
import { usePoster } from './use-poster.ts';

interface VideoPlayerProps extends FileRef {
  readonly file: Attachment;
  readonly tabIndex: number;
  /** Whether the video is near the viewport. */
  readonly isNear: boolean;
  readonly onUndecodable: () => void;
}

export function VideoPlayer(props: VideoPlayerProps): ReactNode {
  const { row, file, tabIndex } = props;
  const files = useFiles();
  const { conversationId } = useConversationScope();
  const [isWanted, setWanted] = useState(false);
  const isHere = row.sequence === undefined || file.key !== undefined;
  const poster = usePoster({ ...row, conversationId }, file, props.isNear && !isHere);
  // The browser keeps a streamed video in its HTTP cache, where it would outlive a disappearing message.
  const isStreamed = !isHere && !row.content?.expireAfterMs;
  const opened = useOpenedFile(props, isWanted && !isStreamed);
  const [link, setLink] = useState<string | undefined>(undefined);
  const notify = useToast();
  const play = (): void => {
    setWanted(true);
    if (opened.failure !== undefined) opened.retry();
    if (!isStreamed) return;
    files
      .link(file, { conversationId, sequence: row.sequence ?? 0 })
      .then(setLink, (error: unknown) => notify(describeFileError(error)));
  };
  const { done, failure } = opened;
  const url = isStreamed ? link : opened.url;
  const length = formatDuration(file.durationMs ?? 0);
  return (
    <>
      {poster !== undefined && <img src={poster} alt="" decoding="async" draggable={false} />}
      {url === undefined ? (
        <button
          type="button"
          className="play"
          tabIndex={tabIndex}
          aria-label={`${done === undefined ? strings.play : strings.cancelDownload} ${file.name ?? strings.video} ${length}`}
          aria-busy={isWanted}
          onClick={done === undefined ? play : (e) => e.detail < 2 && setWanted(false)}
        >
          {done === undefined ? (
            <Icon name="play" size={28} />
          ) : (
            <ProgressRing done={done} canCancel />
          )}
          <span className="length" role="status">
            {failure ?? length}
          </span>
        </button>
      ) : (
        // oxlint-disable-next-line jsx-a11y/media-has-caption -- user-uploaded videos have no captions
        <video
          src={url}
          controls
          autoPlay
          playsInline
          tabIndex={tabIndex}
          onError={props.onUndecodable}
        />
      )}
    </>
  );
}
