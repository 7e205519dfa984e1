// The first page: how the cluster is now.
import { $ } from './dom.js';
import { Figures } from './figures.js';
import { showNodes } from './nodes.js';
import { applyRules } from './orders.js';
import { RoomList, kindList, showBroken } from './rooms.js';
import { figuresOf, survey } from './survey.js';

const figures = new Figures($('figures'), ['players', 'rooms', 'inputs', 'errors', 'sent', 'late', 'unsaved', 'code', 'cpu', 'memory']);
const kinds = kindList($('kinds'));
const rooms = new RoomList($('rooms'), $('found'), () => {
  const part = $('search').value.replace(/[^\w.~/-]/g, ''); // other characters are in no room's name
  return part && `room ~ '*${part}*'`;
});

let typing = 0;
$('search').addEventListener('input', () => { clearTimeout(typing); typing = setTimeout(() => rooms.refresh().catch(() => {}), 150); });

/** @param {import('./verdict.js').Health | undefined} health */
export async function refresh(health) {
  const [found] = await Promise.all([survey(health), rooms.refresh()]);
  const { nodes } = found, hosts = nodes.filter((n) => n.role === 'host');
  showNodes(hosts, nodes.filter((n) => n.role === 'gateway'));
  figures.show(figuresOf(nodes));
  kinds.show(found.kinds);
  showBroken(nodes.flatMap((x) => x.fleet?.report?.broken ?? []));
  applyRules();
}
