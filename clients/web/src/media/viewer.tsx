/** A full-page image viewer. The arrows step through the other images that have been loaded in the conversation. */
import type { MessageRow } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import {
  type KeyboardEvent,
  type PointerEvent,
  type ReactNode,
  type RefObject,
  useLayoutEffect,
  useRef,
  useState,
} from 'react';
import { Icon, type IconName } from '../art/icons.tsx';
import { strings } from '../i18n/strings.ts';
import { getFileKind } from './file-kind.ts';
import { saveUrl } from './save.ts';
import { type FileRef, useOpenedFile, useConversationScope } from './files.tsx';

interface ViewerProps extends FileRef {
  readonly close: () => void;
}

interface ViewTransform {
  readonly zoom: number;
  readonly x: number;
  readonly y: number;
}

const WHOLE: ViewTransform = { zoom: 1, x: 0, y: 0 };
const ZOOM_MAX = 8;

export function Viewer({ row, index, close }: ViewerProps): ReactNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const [shown, setShown] = useState<FileRef>({ row, index });
  const { transform: view, zoom, reset, toggle, drag } = usePanZoom(dialog);
  const pictures = findImages(useStore(useConversationScope().timeline).rows);
  const { url } = useOpenedFile(shown, true);
  const name = shown.row.content?.attachments?.[shown.index]?.name || strings.photo;
  const place = pictures.findIndex(
    (one) => one.row.key === shown.row.key && one.index === shown.index,
  );
  useModal(dialog);
  const neighbour = (by: number): (() => void) | undefined => {
    const next = place < 0 ? undefined : pictures[place + by];
    if (next === undefined) return undefined;
    return () => {
      reset();
      setShown(next);
    };
  };
  const onKey = createKeyHandler({ zoom, reset }, neighbour);
  return (
    <dialog
      ref={dialog}
      className="viewer"
      aria-label={name}
      onCancel={(e) => {
        e.preventDefault();
        close();
      }}
      onKeyDown={onKey}
      onWheel={(e) => zoom(e.deltaY < 0 ? 1.2 : 1 / 1.2)}
      onPointerMove={drag}
      onClick={(e) => e.target === e.currentTarget && close()}
    >
      <div className="viewer-bar">
        <ViewerButton
          icon="down"
          name={strings.saveFile}
          onClick={() => url !== undefined && saveUrl(url, name)}
        />
        <ViewerButton icon="close" name={strings.close} onClick={close} />
      </div>
      {url !== undefined && (
        <img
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
    </dialog>
  );
}

/** Shows the dialog as a modal while the component is mounted. */
function useModal(dialog: RefObject<HTMLDialogElement | null>): void {
  useLayoutEffect(() => {
    const node = dialog.current;
    node?.showModal();
    return () => node?.close();
  }, [dialog]);
}

function createKeyHandler(
  { zoom, reset }: Pick<PanZoom, 'zoom' | 'reset'>,
  neighbour: (by: number) => (() => void) | undefined,
): (e: KeyboardEvent) => void {
  return (e) => {
    const actions: Readonly<Record<string, (() => void) | undefined>> = {
      ArrowLeft: neighbour(-1),
      ArrowRight: neighbour(1),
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

interface PanZoom {
  readonly transform: ViewTransform;
  readonly zoom: (factor: number) => void;
  readonly reset: () => void;
  readonly toggle: () => void;
  readonly drag: (e: PointerEvent) => void;
}

function usePanZoom(dialog: RefObject<HTMLElement | null>): PanZoom {
  const [view, setView] = useState(WHOLE);
  // A long screenshot is scaled down so much that it needs extra zoom to reach its natural size.
  const naturalZoom = (): number => {
    const image = dialog.current?.querySelector('img');
    return image ? image.naturalWidth / Math.max(1, image.clientWidth) : 1;
  };
  return {
    transform: view,
    zoom: (factor) =>
      setView((was) => {
        const next = Math.min(Math.max(ZOOM_MAX, naturalZoom()), Math.max(1, was.zoom * factor));
        return next === 1 ? WHOLE : { ...was, zoom: next };
      }),
    reset: () => setView(WHOLE),
    toggle: () => {
      const image = dialog.current?.querySelector('img');
      const fullWidth = Math.min(naturalZoom(), innerWidth / Math.max(1, image?.clientWidth ?? 0));
      setView(view.zoom === 1 ? { ...WHOLE, zoom: Math.max(2.5, fullWidth) } : WHOLE);
    },
    drag: (e) => {
      if (e.buttons !== 1 || view.zoom === 1) return;
      setView((was) => ({ ...was, x: was.x + e.movementX, y: was.y + e.movementY }));
    },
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
