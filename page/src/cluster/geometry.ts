// Where the nodes and the labels of messages go. The nodes are cards on an ellipse, so that a link seldom crosses a third one.

export type Point = [x: number, y: number];
/** A rectangle by its centre and size. */
export interface Box { x: number; y: number; w: number; h: number }

export const overlap = (a: Box, b: Box, gap = 0) => Math.abs(a.x - b.x) < (a.w + b.w) / 2 + gap && Math.abs(a.y - b.y) < (a.h + b.h) / 2 + gap;
export const between = ([x1, y1]: Point, [x2, y2]: Point, share: number): Point => [x1 + (x2 - x1) * share, y1 + (y2 - y1) * share];

const MARGIN = 4, SAMPLES = 720, MAX_HEIGHT = 1200;

/**
 * Return a box for each card of these sizes, clockwise, and the height that they need.
 * The first `onTop` are centred at the top. The ellipse grows downwards until the cards are at least `gap` apart.
 */
export function ring(sizes: { w: number; h: number }[], onTop: number, width: number, gap: number): { boxes: Box[]; height: number } {
  const w = Math.max(...sizes.map((size) => size.w)), h = Math.max(...sizes.map((size) => size.h));
  // Each card has a share of the circumference that is in proportion to its width.
  const total = sizes.reduce((sum, size) => sum + size.w, 0), centres = sizes.map((size, i) => sizes.slice(0, i).reduce((sum, other) => sum + other.w, size.w / 2));
  const atTop = (centres[0] + centres[Math.min(onTop, sizes.length) - 1]) / 2;
  for (let height = sizes.length > 2 ? Math.round(Math.min(360, 0.85 * width)) : 200; ; height += 20) {
    const rx = (width - w) / 2 - MARGIN, ry = (height - h) / 2 - MARGIN;
    const points = Array.from({ length: SAMPLES + 1 }, (_, i): Point => [rx * Math.sin((2 * Math.PI * i) / SAMPLES), -ry * Math.cos((2 * Math.PI * i) / SAMPLES)]);
    // Distances are measured in cards, which are wider than they are high.
    const distances = [0];
    for (let i = 1; i <= SAMPLES; i++) {
      distances.push(distances[i - 1] + Math.max(Math.abs(points[i][0] - points[i - 1][0]) / (w + gap), Math.abs(points[i][1] - points[i - 1][1]) / (h + gap)));
    }
    const boxes = sizes.map((size, i) => {
      const share = ((centres[i] - atTop) / total + 1) % 1, [x, y] = points[distances.findIndex((distance) => distance >= share * distances[SAMPLES])];
      return { x: width / 2 + x, y: height / 2 + y, ...size };
    });
    if (height < MAX_HEIGHT && boxes.some((a, i) => boxes.slice(i + 1).some((b) => overlap(a, b, gap)))) continue;
    const top = Math.min(...boxes.map((box) => box.y - box.h / 2)) - MARGIN, bottom = Math.max(...boxes.map((box) => box.y + box.h / 2)) + MARGIN;
    // Cards in a single row leave no room for labels above and below them.
    const spare = Math.max(0, 140 - (bottom - top)) / 2;
    return { boxes: boxes.map((box) => ({ ...box, y: box.y - top + spare })), height: bottom - top + 2 * spare };
  }
}

/** Return the ends of a line from the edge of one box to that of another, moved `aside` pixels to its right. */
export function lineBetween(a: Box, b: Box, aside = 0): [Point, Point] {
  const dx = b.x - a.x, dy = b.y - a.y, length = Math.hypot(dx, dy), ox = (-dy / length) * aside, oy = (dx / length) * aside;
  const edge = (box: Box, sign: number): Point => {
    const leaves = (half: number, offset: number, step: number) => (step ? (Math.sign(step) * half - offset) / step : Infinity);
    const share = Math.min(leaves(box.w / 2 + 2, ox, sign * dx), leaves(box.h / 2 + 2, oy, sign * dy));
    return [box.x + ox + sign * dx * share, box.y + oy + sign * dy * share];
  };
  return [edge(a, 1), edge(b, -1)];
}

/** Return a point near the middle of a line that is clear of the boxes, if possible. */
export function clearPoint([from, to]: [Point, Point], boxes: Box[]): Point {
  const points = [0.5, 0.42, 0.58, 0.34, 0.66, 0.26, 0.74, 0.18, 0.82, 0.1, 0.9].map((share) => between(from, to, share));
  return points.find(([x, y]) => !boxes.some((box) => overlap(box, { x, y, w: 16, h: 16 }))) ?? points[0];
}

/** Return a place for a label on a line or to the right of it, which overlaps nothing that is `taken`, if there is one. */
export function placeLabel([from, to]: [Point, Point], w: number, h: number, taken: Box[], width: number, height: number): Box | undefined {
  const dx = to[0] - from[0], dy = to[1] - from[1], length = Math.hypot(dx, dy), nx = -dy / length, ny = dx / length;
  const beside = (Math.abs(nx) * w + Math.abs(ny) * h) / 2 + 3;
  // On its line a label is least likely to be taken for that of another, but it would hide most of a short or flat one.
  const fitsOnLine = Math.abs(dy) > 4 * h;
  for (const aside of [...(fitsOnLine ? [0, beside] : [beside, 0]), -beside, beside + 14, -beside - 14]) {
    for (const share of [0.35, 0.5, 0.22, 0.65, 0.8]) {
      const [x, y] = between(from, to, share), box = { x: Math.max(w / 2, Math.min(width - w / 2, x + nx * aside)), y: y + ny * aside, w, h };
      if (box.y > h / 2 && box.y < height - h / 2 && !taken.some((other) => overlap(box, other, 2))) return box;
    }
  }
}
