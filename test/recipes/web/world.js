/** The simulation: each player has a unit that walks to its last order, and paints the ground. */
export class World {
  turns = 0;
  units = new Map();
  ground = new Uint8Array(64 * 36);

  /** @param {{orders?: {by: number, x: number, y: number}[]}} turn */
  step({ orders = [] }) {
    for (const { by, x, y } of orders) {
      if (!this.units.has(by)) this.units.set(by, { x: 32, y: 18, color: 1 + this.units.size % 8 });
      this.units.get(by).goal = { x: Math.min(x, 63), y: Math.min(y, 35) };
    }
    for (const unit of this.units.values()) {
      unit.x += Math.sign(unit.goal.x - unit.x);
      unit.y += Math.sign(unit.goal.y - unit.y);
      this.ground[unit.y * 64 + unit.x] = unit.color;
    }
    this.turns++;
  }

  /** @param {CanvasRenderingContext2D} pen */
  draw(pen) {
    pen.fillStyle = '#123';
    pen.fillRect(0, 0, 640, 360);
    this.ground.forEach((color, i) => {
      if (!color) return;
      pen.fillStyle = `hsl(${color * 135} 70% 60%)`;
      pen.fillRect(i % 64 * 10, Math.floor(i / 64) * 10, 10, 10);
    });
  }
}
