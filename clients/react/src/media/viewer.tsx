/** A full-page image viewer. Arrows and swipes step through the other images that have been loaded in the conversation. */
import type { MessageRow } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import {
  type KeyboardEvent,
  type ReactNode,
  useEffect,
  useLayoutEffect,
  useRef,
  useState,
} from 'react';
import { createPortal } from 'react-dom';
import { Icon, type IconName } from '../ui/icons.tsx';
import { useBack } from '../ui/use-back.ts';
import { useTimes } from '../text/use-times.tsx';
import { useName } from '../names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { getFileKind } from './file-kind.ts';
import { saveUrl } from './save.ts';
import { FileProblem } from './file-problem.tsx';
import { ProgressRing } from './progress-ring.tsx';
import { type FileRef, type OpenedFile, useOpenedFile, useConversationScope } from './files.tsx';
import { type PanZoom, usePanZoom } from './use-pan-zoom.ts';
import { useRoot } from '../ui/host.ts';
import { divideClusters } from '@parley/sdk/markup';
import { markDirection } from '@parley/sdk/portable/text/text-direction';
import { getFlip } from '../i18n/direction.ts';

interface ViewerProps extends FileRef {
  readonly onClose: () => void;
}

export function Viewer({ row, index, onClose: close }: ViewerProps): ReactNode {
  const [shown, setShown] = useState<FileRef>({ row, index });
  const image = useRef<HTMLImageElement>(null);
  const root = useRoot();
  const gestures = usePanZoom(image, (direction) =>
    direction === 'down' ? close() : neighbour((direction === 'left' ? 1 : -1) * getFlip(root))?.(),
  );
  const { transform: view, reset, toggle } = gestures;
  const pictures = findImages(useStore(useConversationScope().timeline).rows);
  const opened = useOpenedFile(shown, true);
  const { url } = opened;
  const name = shown.row.content?.attachments?.[shown.index]?.name || strings.photo;
  const place = pictures.findIndex(
    (one) => one.row.key === shown.row.key && one.index === shown.index,
  );
  // The photo's message was deleted or has expired.
  useEffect(() => {
    if (place < 0) close();
  }, [place, close]);
  const neighbour = (by: number): (() => void) | undefined => {
    const next = place < 0 ? undefined : pictures[place + by];
    if (next === undefined) return undefined;
    return () => {
      reset();
      setShown(next);
    };
  };
  const caption = divideClusters(shown.row.content?.text?.body ?? '');
  return (
    <ViewerDialog {...{ name, close, gestures }} onKey={createKeyHandler(gestures, neighbour)}>
      <div className="viewer-bar">
        <Sender row={shown.row} />
        <span role="status">{place >= 0 && strings.photoPosition(place + 1, pictures.length)}</span>
        <ViewerButton
          icon="down"
          name={strings.saveFile}
          onClick={() => url !== undefined && saveUrl(url, name)}
        />
        <ViewerButton icon="close" name={strings.close} onClick={close} />
      </div>
      {url === undefined ? (
        <Placeholder shown={shown} original={opened} />
      ) : (
        <img
          ref={image}
          src={url}
          alt={name}
          draggable={false}
          style={{ transform: `translate(${view.x}px, ${view.y}px) scale(${view.zoom})` }}
          onDoubleClick={toggle}
        />
      )}
      <ViewerButton
        icon="back"
        name={strings.photoBefore}
        onClick={neighbour(-1)}
        place="viewer-before"
      />
      <ViewerButton
        icon="next"
        name={strings.photoAfter}
        onClick={neighbour(1)}
        place="viewer-after"
      />
      {caption !== '' && view.zoom === 1 && (
        <p className="viewer-caption" dir="auto">
          <span>{markDirection(caption)}</span>
        </p>
      )}
    </ViewerDialog>
  );
}

/** Shows the thumbnail at the photo's size while the photo downloads. */
function Placeholder({ shown, original }: { shown: FileRef; original: OpenedFile }): ReactNode {
  const { width, height, thumbnail } = shown.row.content?.attachments?.[shown.index] ?? {};
  const { url } = useOpenedFile(shown, thumbnail !== undefined, 'thumbnail');
  const { done, failure, retry } = original;
  return (
    <div className="viewer-placeholder">
      {url !== undefined && <img src={url} alt="" {...{ width, height }} draggable={false} />}
      {done !== undefined && (
        <>
          <ProgressRing done={done} />
          <progress className="sr-only" value={done} aria-label={strings.loading} />
        </>
      )}
      <FileProblem failure={failure} onRetry={retry} />
    </div>
  );
}

function Sender({ row }: { row: MessageRow }): ReactNode {
  const name = useName(row.sender);
  const times = useTimes();
  return (
    <div className="stack grow">
      <b className="clip">
        <bdi>{name || strings.someone}</bdi>
      </b>
      <span>{times.formatShort(row.timeMs)}</span>
    </div>
  );
}

interface ViewerDialogProps {
  readonly name: string;
  readonly close: () => void;
  readonly gestures: PanZoom;
  readonly onKey: (e: KeyboardEvent) => void;
  readonly children: ReactNode;
}

/** The dialog is rendered outside the message row and stops its events, so that they do not trigger the row's gestures. */
function ViewerDialog({ name, close, gestures, onKey, children }: ViewerDialogProps): ReactNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const root = useRoot();
  useBack(close);
  useLayoutEffect(() => {
    const node = dialog.current;
    node?.showModal();
    return () => node?.close();
  }, []);
  return createPortal(
    <dialog
      ref={dialog}
      className="viewer"
      aria-label={name}
      onCancel={(e) => {
        e.preventDefault();
        close();
      }}
      onKeyDown={onKey}
      onWheel={(e) => gestures.zoom(e.deltaY < 0 ? 1.2 : 1 / 1.2)}
      onPointerDown={gestures.onPointer}
      onPointerMove={gestures.onPointer}
      onPointerUp={gestures.onPointer}
      onPointerCancel={gestures.onPointer}
      onContextMenu={(e) => e.stopPropagation()}
      onClick={(e) => e.target === e.currentTarget && close()}
    >
      {children}
    </dialog>,
    root,
  );
}

function createKeyHandler(
  { zoom, reset }: Pick<PanZoom, 'zoom' | 'reset'>,
  neighbour: (by: number) => (() => void) | undefined,
): (e: KeyboardEvent) => void {
  return (e) => {
    e.stopPropagation();
    const actions: Readonly<Record<string, (() => void) | undefined>> = {
      ArrowLeft: neighbour(-getFlip(e.target)),
      ArrowRight: neighbour(getFlip(e.target)),
      '+': () => zoom(1.5),
      '=': () => zoom(1.5),
      '-': () => zoom(1 / 1.5),
      '0': reset,
    };
    const action = actions[e.key];
    if (action === undefined) return;
    e.preventDefault();
    action();
  };
}

interface ViewerButtonProps {
  readonly icon: IconName;
  readonly name: string;
  /** Undefined if the action is currently unavailable. */
  readonly onClick: (() => void) | undefined;
  readonly place?: string;
}

function ViewerButton({ icon, name, onClick, place = '' }: ViewerButtonProps): ReactNode {
  if (onClick === undefined) return null;
  return (
    <button type="button" className={`icon-button ${place}`} aria-label={name} onClick={onClick}>
      <Icon name={icon} />
    </button>
  );
}

function findImages(rows: readonly { readonly is: string }[]): readonly FileRef[] {
  return rows
    .filter((row): row is MessageRow => row.is === 'message')
    .flatMap((row) =>
      (row.content?.attachments ?? []).flatMap((file, index) =>
        getFileKind(file) === 'picture' ? [{ row, index }] : [],
      ),
    );
}
