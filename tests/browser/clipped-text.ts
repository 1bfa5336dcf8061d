/** Runs in the page. Returns the text that is cut off or leaves its button or pane. Names, previews and a header's subtitle may end in an ellipsis. */
export function findClipped(): string[] {
  const isClipped = (node: Node): boolean => {
    const range = new Range();
    range.selectNode(node);
    const text = range.getBoundingClientRect();
    if (text.width === 0 || !node.parentElement?.checkVisibility({ checkOpacity: true }))
      return false;
    for (let box: Element | null = node.parentElement; box; box = box.parentElement) {
      const { overflowX, textOverflow, display, position } = getComputedStyle(box);
      const { left, right, width } = box.getBoundingClientRect();
      if (overflowX === 'visible' && position !== 'fixed' && !box.matches('button, .region, html'))
        continue;
      const isScrollingRow = overflowX === 'auto' && display === 'flex';
      // Text for screen readers is one pixel wide.
      if (width <= 1 || isScrollingRow) return false;
      if (textOverflow === 'ellipsis' && box.closest('.name, .preview, .head .under')) return false;
      if (text.left < left - 1 || text.right > right + 1) return true;
      if (position === 'fixed') break;
    }
    return false;
  };
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const clipped: string[] = [];
  for (let node = walker.nextNode(); node; node = walker.nextNode())
    if (isClipped(node))
      clipped.push(`${node.textContent} in .${node.parentElement?.closest('[class]')?.className}`);
  return clipped;
}
