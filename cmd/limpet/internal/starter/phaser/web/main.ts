import Phaser from 'phaser';
import { connect } from './client/limpet.js';
import { showOverlay } from './client/overlay.js';
import { $, showPlayers } from './hud.js';
import { constants, types } from './limpet-kinds.js';
import { look } from './players.js';

const { size, radius, stride } = constants['mygame']; // from game/game.go
const zoom = Math.ceil($('stage').clientWidth * devicePixelRatio / size); // sharp on any screen
const { Clamp } = Phaser.Math;

const client = connect({ types });
const overlay = showOverlay(client); // tells the player of interruptions, notices and a lost seat
const room = await overlay.watch(client.join('mygame', 'one'));
const { players } = room.shared; // State from game/game.go, updated in place

// Called now and after each change.
room.follow(({ winner }) => {
  showPlayers([...players].map(([id, p]) => ({ ...look(p.seat), score: p.stars, connected: p.connected, me: id === room.member })));
  const best = players.get(winner);
  $('winner').textContent = !best ? '' : winner === room.member ? 'You win!' : `${look(best.seat).name} wins!`;
});

// Client-side prediction: apply your own inputs immediately. This mirrors take in game/game.go.
room.predict(() => players.get(room.member), (me, step) => {
  me.x = Clamp(me.x + stride * step.x, radius, size - radius);
  me.y = Clamp(me.y + stride * step.y, radius, size - radius);
});

class Field extends Phaser.Scene {
  create() {
    this.cameras.main.setZoom(zoom).centerOn(size / 2, size / 2);
    const star = this.add.container(0, 0, [this.add.circle(0, 0, 30, 0xffd257, 0.15), this.add.star(0, 0, 5, 10, 21, 0xffd257)]);
    this.tweens.add({ targets: star, angle: 360, duration: 6000, repeat: -1 });
    room.follow(({ star: { x, y }, winner }) => star.setPosition(x, y).setVisible(!winner));

    room.each(players, (player, id) => { // called for each current and future player
      const { name, color } = look(player.seat), me = id === room.member;
      const body = this.add.circle(0, 0, radius, Phaser.Display.Color.ValueToColor(color).color).setStrokeStyle(4, 0xffffff, me ? 1 : 0);
      const eyes = [-7, 7].flatMap((x) => [this.add.circle(x, -3, 6, 0xffffff), this.add.circle(x, -2, 3, 0x0a1622)]);
      const label = this.add.text(0, 0, me ? 'You' : name, { color, font: '600 18px system-ui', resolution: zoom }).setOrigin(0.5);
      const sprite = this.add.container(0, 0, [body, ...eyes, label]);
      const draw = () => {
        const { x, y, connected } = room.smooth(player); // interpolates other players between updates
        sprite.setPosition(x, y).setAlpha(connected ? 1 : 0.35);
        label.setY(y < 60 ? 38 : -38);
      };
      this.events.on('update', draw);
      return () => { // called when the player leaves
        this.events.off('update', draw);
        sprite.destroy();
      };
    });
    this.steer();
  }

  // Sends 20 steps per second: by the arrow keys, or toward the last touch or click.
  steer() {
    let target: { x: number; y: number } | null = null;
    const point = () => {
      const { isDown, worldX, worldY } = this.input.activePointer;
      if (isDown) target = { x: worldX, y: worldY };
    };
    this.input.on('pointerdown', point).on('pointermove', point);
    const keys = this.input.keyboard!.createCursorKeys();
    const step = () => {
      const me = room.smooth(players.get(room.member));
      if (!me || room.state !== 'joined') return;
      const toward = (to: number, at: number) => Clamp(Math.round((Clamp(to, radius, size - radius) - at) / stride), -1, 1);
      let x = Number(keys.right.isDown) - Number(keys.left.isDown), y = Number(keys.down.isDown) - Number(keys.up.isDown);
      if (x || y) target = null;
      if (target) [x, y] = [toward(target.x, me.x), toward(target.y, me.y)];
      if (x || y) room.send({ type: 'Step', x, y });
      else target = null;
    };
    this.time.addEvent({ delay: 50, loop: true, callback: step });
  }
}

new Phaser.Game({ parent: 'stage', width: size * zoom, height: size * zoom, transparent: true, scale: { mode: Phaser.Scale.FIT, expandParent: false }, scene: Field });
