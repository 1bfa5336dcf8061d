/** The menu that opens a picker or the camera. */
import { type ComponentProps, useState } from 'react';
import { Row } from '../ui/rows.tsx';
import { Sheet } from '../ui/sheet.tsx';

interface Source extends Required<Pick<ComponentProps<typeof Row>, 'icon' | 'title'>> {
  readonly open: () => void;
}

interface SourceMenuProps {
  readonly title: string;
  readonly sources: readonly Source[];
  readonly onClose: () => void;
}

/**
 * The menu is gone before the picker opens. iOS cannot present from a modal that is closing, and a modal that closes
 * below a picker stays on the screen and takes every touch.
 */
export function SourceMenu({ title, sources, onClose }: SourceMenuProps) {
  const [chosen, choose] = useState<Source>();
  const openChosen = (): void => {
    onClose();
    chosen?.open();
  };
  return (
    <Sheet title={title} isMenu onClose={onClose} onHidden={chosen && openChosen}>
      {sources.map((source) => (
        <Row
          key={source.title}
          icon={source.icon}
          title={source.title}
          onPress={() => choose(source)}
        />
      ))}
    </Sheet>
  );
}
