'use strict';

document.documentElement.classList.add('js');
const plans = document.getElementById('plans');

// Bytes of what the page carries under gzip, in base64.
async function inflate(element) {
  const text = atob(element.textContent.trim());
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'))).arrayBuffer();
}

const inflated = async (element) => new TextDecoder().decode(await inflate(element));

// Lists of which one part is shown at a time. What the parts hold is markup that tasuki has escaped.
const parts = new Map(); // element with the packed parts -> the parts, once they are needed

async function turn(id, part) {
  const packed = document.querySelector(`[data-packed="${id}"]`);
  if (!packed) return;
  if (!parts.has(packed)) parts.set(packed, inflated(packed).then((text) => text.split('\0')));
  const all = await parts.get(packed);
  if (!packed.isConnected) return; // replaced meanwhile
  part = Math.min(Math.max(part, 0), all.length - 1);
  document.getElementById(id).innerHTML = all[part];
  const pager = document.querySelector(`.pager[data-list="${id}"]`);
  const {of, each, total} = pager.dataset;
  pager.dataset.part = part;
  pager.querySelector('[role=status]').textContent =
    `${of} ${part * each + 1} to ${Math.min((part + 1) * each, total)} of ${total} are shown`;
  pager.querySelector('[data-step="-1"]').disabled = part === 0;
  pager.querySelector('[data-step="1"]').disabled = part === all.length - 1;
}

plans.addEventListener('click', async (event) => {
  const pager = event.target.dataset.step && event.target.closest('.pager');
  if (pager) {
    await turn(pager.dataset.list, Number(pager.dataset.part || 0) + Number(event.target.dataset.step));
    if (event.target.disabled) document.getElementById(pager.dataset.list).focus();
    return;
  }
  const link = event.target.closest('a[data-part]');
  if (!link) return;
  const shown = document.querySelector('.pager[data-list="pools"]')?.dataset.part || '0';
  if (shown !== link.dataset.part) {
    event.preventDefault();
    await turn(link.dataset.list, Number(link.dataset.part));
  }
  document.querySelector(link.getAttribute('href')).focus();
});

// Every workload is in the page, so that the search of the browser finds it. The filter only hides rows.
function filterRows() {
  const field = document.getElementById('filter');
  if (!field) return;
  const words = field.value.toLowerCase().split(/\s+/);
  const result = document.getElementById('result').value;
  const rows = [...document.getElementById('workloads').tBodies[0].rows];
  for (const row of rows) {
    const text = textOf(row);
    row.hidden = !words.every((word) => text.includes(word)) || (result !== '' && row.cells[1].textContent !== result);
  }
  const shown = rows.filter((row) => !row.hidden).length;
  document.getElementById('matches').textContent = shown < rows.length ? `${shown} of ${rows.length} rows` : '';
}

// textOf has the name, also as links write it, and the file.
function textOf(row) {
  return [row.cells[0].textContent, row.id, row.cells[4]?.textContent].join(' ').toLowerCase();
}

plans.addEventListener('input', filterRows);
// A browser that goes back restores the fields after the page has loaded, and sends no input.
addEventListener('pageshow', () => setTimeout(filterRows));

// followLink lets a link to a row win over the filter, and says if the report has no such row.
function followLink() {
  const row = document.querySelector('tr:target');
  const isMissing = location.hash.includes('/') && !row;
  const missing = document.getElementById('missing');
  missing.textContent = isMissing ? `This report has no workload ${location.hash.slice(1)}.` : '';
  if (isMissing) missing.scrollIntoView();
  if (!row?.hidden) return;
  for (const field of plans.querySelectorAll('.filter :is(input, select)')) field.value = '';
  filterRows();
  row.scrollIntoView();
}

addEventListener('hashchange', followLink);
addEventListener('load', followLink);

// show puts other plans in the place of those that are shown, and leaves people where they are.
async function show(html) {
  const focused = plans.contains(document.activeElement) && document.activeElement.id;
  const turned = [...plans.querySelectorAll('.pager[data-part]')].map((p) => [p.dataset.list, Number(p.dataset.part)]);
  const open = [...plans.querySelectorAll('details[open]')].map((d) => d.id);
  const filters = [...plans.querySelectorAll('.filter :is(input, select)')];
  parts.clear();
  plans.innerHTML = html;
  for (const old of filters) {
    const field = document.getElementById(old.id);
    if (field) field.value = old.value;
    if (field?.matches('input')) field.setSelectionRange(old.selectionStart, old.selectionEnd);
  }
  filterRows();
  turned.sort(([a], [b]) => (b === 'pools') - (a === 'pools')); // they hold the other lists
  for (const [id, part] of turned) await turn(id, part);
  for (const id of open) document.getElementById(id)?.setAttribute('open', '');
  if (focused) document.getElementById(focused)?.focus({preventScroll: true});
}

// A live page asks its server for news, unless it is paused.
const every = Number(document.body.dataset.live || 0); // ms
let paused = false;

async function refresh() {
  const fresh = document.getElementById('fresh');
  if (!paused) {
    try {
      const answer = await fetch('plans', {cache: 'no-store'});
      const text = await answer.text();
      if (!answer.ok) throw new Error(text.trim());
      if (!paused) await show(text);
      fresh.textContent = '';
    } catch (error) {
      fresh.textContent = `What is shown is out of date: ${error.message}`;
    }
  }
  setTimeout(refresh, every);
}

if (every) {
  setTimeout(refresh, every);
  document.getElementById('pause').addEventListener('click', (event) => {
    paused = !paused;
    event.target.setAttribute('aria-pressed', paused);
  });
}
