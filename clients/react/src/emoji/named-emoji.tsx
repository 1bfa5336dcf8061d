/** Renders `:name:` as a standard or custom emoji. Unknown names stay text. */
import type { CustomEmoji } from '@parley/sdk';
import { type ReactNode, useEffect, useRef, useState } from 'react';
import { EMOJI_NAME, EMOJI_RUN } from '@parley/sdk/markup';
import { useNearViewport } from '../media/attachments.tsx';
import { useCatalog, useCustomEmoji } from './catalog.ts';
import { findStandardEmoji } from './short-names.ts';
import './emoji.css';

export function renderEmojiNames(text: string): ReactNode {
  return text
    .split(EMOJI_RUN)
    .map((part, i) =>
      i % 2 === 0
        ? part
        : Array.from(
            part.matchAll(EMOJI_NAME),
            ([, name = ''], j) =>
              findStandardEmoji(name) ?? <CustomName key={`${j} ${name}`} name={name} />,
          ),
    );
}

function CustomName({ name }: { name: string }): ReactNode {
  const emoji = useCustomEmoji(name).emoji?.find((each) => each.name === name);
  return emoji === undefined ? `:${name}:` : <CustomImage emoji={emoji} />;
}

function CustomImage({ emoji }: { emoji: CustomEmoji }): ReactNode {
  const catalog = useCatalog();
  const box = useRef<HTMLSpanElement>(null);
  const isNear = useNearViewport(box);
  const [result, setResult] = useState<{ image: string | undefined }>();
  useEffect(() => {
    if (isNear) void catalog.loadImage(emoji).then((image) => setResult({ image }));
  }, [catalog, emoji, isNear]);
  const text = `:${emoji.name}:`;
  if (result !== undefined && result.image === undefined) return text;
  return (
    <span ref={box} className="custom-emoji" title={text}>
      {result && (
        <img src={`data:image/webp;base64,${result.image}`} alt={text} draggable={false} />
      )}
    </span>
  );
}
