// Stacks the strips that page.cpp has drawn. Only the lines in view are in the document.

/**
 * @typedef {object} Run Texts are indexes into `strings`.
 * @property {number} width
 * @property {number} left
 * @property {number} laneWidth
 * @property {number} begin The first row of the window.
 * @property {number} focus
 * @property {[string, number][]} nodes The name and the initial state.
 * @property {number[][]} rows
 * @property {number[][]} folds
 * @property {string[]} strings
 */

/**
 * @typedef {object} Line A row, or a fold of the rows from `first` to `last`.
 * @property {number} first
 * @property {number} last
 * @property {number} height
 * @property {string} scene SVG.
 * @property {string} drawing SVG.
 * @property {string} type
 * @property {number} at In milliseconds.
 * @property {number} from
 * @property {number} to
 * @property {string} text
 * @property {string} detail
 * @property {string} kind The name of a message.
 * @property {boolean} background
 */

const NOTICEABLE_GAP_MS = 50;
const MAX_STATE_LINES = 8;
const STATE_LINE_HEIGHT = 14;
const CHARACTER_WIDTH = 6.7;

/**
 * @template {Element} T
 * @param {string} id
 * @param {new () => T} type
 * @returns {T}
 */
function element(id, type) {
  const found = document.getElementById(id);
  if (!(found instanceof type)) throw new Error(`the page has no element ${id}`);
  return found;
}

const viewport = element("viewport", HTMLElement);
const states = element("states", HTMLElement);
const track = element("track", HTMLElement);
const chart = element("lines", SVGSVGElement);
const kindFilter = element("kind", HTMLSelectElement);
const nodeFilter = element("node", HTMLSelectElement);
const textFilter = element("text", HTMLInputElement);
const background = element("background", HTMLInputElement);
const folding = element("folding", HTMLInputElement);

/** @type {Run} */
const run = JSON.parse(element("run", HTMLScriptElement).text);
const strings = run.strings;

/** @type {Line[]} */
const rows = run.rows.map(([height, scene, drawing, type, at, from, to, text, detail, kind, routine], index) => ({
  first: index, last: index, height, scene: strings[scene], drawing: strings[drawing], type: strings[type], at,
  from, to, text: strings[text], detail: strings[detail], kind: strings[kind], background: routine === 1,
}));

/** @type {Map<number, Line>} The closed folds, by their first rows. */
const folds = new Map();

/** @type {Line[]} The lines that pass the filters. */
let lines = [];
/** @type {number[]} The top of each line, and then the bottom of the last one. */
let tops = [0];
/** An index into `lines`. */
let current = 0;
/** The row that the user chose last. A filter may hide it for a while. */
let chosenRow = run.focus;

/** @param {Line} line */
const isMessage = (line) => line.type === "delivered" || line.type === "lost";

/** @param {number} at */
const formatTime = (at) => `${(at / 1000).toFixed(3)} s`;

/** @param {number} node */
const nameOf = (node) => (node === 0 ? "" : run.nodes[node - 1][0]);

/**
 * Returns the last index of `lines` that is not beyond a point, or else 0.
 * @param {(index: number) => boolean} isBeyond
 */
function findLine(isBeyond) {
  let low = 0;
  for (let high = lines.length; high - low > 1;) {
    const middle = (low + high) >> 1;
    if (isBeyond(middle)) high = middle;
    else low = middle;
  }
  return low;
}

/** @param {number} row */
const lineOfRow = (row) => findLine((index) => lines[index].first > row);

function closeFolds() {
  for (const [height, scene, drawing, first, end, text] of run.folds) {
    folds.set(first, {
      ...rows[first], last: end - 1, height, scene: strings[scene], drawing: strings[drawing], type: "fold",
      from: 0, to: 0, text: strings[text], detail: "click or press Enter to unfold",
    });
  }
}

function applyFilters() {
  const kind = kindFilter.value;
  const node = Number(nodeFilter.value);
  const text = textFilter.value.toLowerCase();
  const searching = kind !== "" || node !== 0 || text !== "";
  const foldsApply = folding.checked && !searching && !background.checked;
  folding.disabled = searching || background.checked;
  // Choosing a kind shows its messages even if they are background.
  const withBackground = background.checked || kind !== "";
  /** @param {Line} row */
  const passes = (row) => {
    if (!isMessage(row)) return (background.checked || !row.background) && !(searching && row.type === "timer");
    return (withBackground || !row.background) && (kind === "" || row.kind === kind)
      && (node === 0 || row.from === node || row.to === node)
      && (text === "" || `${row.text} ${row.detail}`.toLowerCase().includes(text));
  };
  lines = [];
  tops = [0];
  for (let row = 0; row < rows.length; row++) {
    const line = (foldsApply && folds.get(row)) || rows[row];
    if (line.type !== "fold" && !passes(line)) continue;
    lines.push(line);
    tops.push(tops[tops.length - 1] + line.height);
    row = line.last;
  }
  track.style.height = `${tops[lines.length] + 8}px`;
  element("count", HTMLOutputElement).value =
    `${lines.filter(isMessage).length} of ${rows.filter(isMessage).length} messages`;
}

function drawLines() {
  const top = viewport.scrollTop;
  const first = findLine((index) => tops[index] > top - viewport.clientHeight);
  const end = Math.min(findLine((index) => tops[index] > top + 2 * viewport.clientHeight) + 1, lines.length);
  chart.style.top = `${tops[first]}px`;
  chart.style.height = `${tops[end] - tops[first]}px`;
  // The strips are markup in which page.cpp has escaped the user's text.
  chart.innerHTML = lines.slice(first, end).map((line, offset) => {
    const index = first + offset;
    const gap = index === 0 ? Infinity : line.at - lines[index - 1].at;
    const time = `<text class="time${gap >= NOTICEABLE_GAP_MS ? " jump" : ""}" x="${run.left - 12}" y="15">`
      + `${formatTime(line.at)}</text>`;
    return `<g class="line${index === current ? " current" : ""}" data-index="${index}" data-type="${line.type}"
      transform="translate(0 ${tops[index] - tops[first]})">${line.scene}
      <rect class="hit" x="1" width="${run.width - 2}" height="${line.height}"/>
      ${line.drawing}${gap > 0 ? time : ""}</g>`;
  }).join("");
}

/**
 * Returns each node's fields and status after a row.
 * @param {number} last
 */
function nodesAfter(last) {
  const nodes = run.nodes.map(([, state]) => ({ state: strings[state], status: "" }));
  for (let index = 0; index <= last; index++) {
    const { type, from, text } = rows[index];
    if (from === 0) continue;
    if (type === "state") nodes[from - 1].state = text;
    else if (type === "crashed") nodes[from - 1] = { state: "", status: "down" };
    else if (type === "paused") nodes[from - 1].status = "paused";
    else if (type === "restarted" || type === "resumed") nodes[from - 1].status = "";
  }
  return nodes.map(({ state, status }) => ({ fields: state === "" ? [] : state.split("\n"), status }));
}

/**
 * @param {string} tag
 * @param {string} text
 */
function textElement(tag, text) {
  return Object.assign(document.createElement(tag), { textContent: text, title: text });
}

/** @param {string} state */
function wrappedLines(state) {
  const columns = Math.floor((run.laneWidth - 20) / CHARACTER_WIDTH);
  return state.split("\n").reduce((sum, field) => sum + Math.ceil(field.length / columns), 0);
}

// The cards keep one height, so that stepping does not move the chart.
const stateLines = rows.filter((row) => row.type === "state").map((row) => row.text)
  .concat(run.nodes.map(([, state]) => strings[state]))
  .reduce((most, state) => Math.max(most, wrappedLines(state)), 1);

/** Shows the states after the current line, and marks the fields that it has changed. */
function drawStates() {
  const line = lines[current];
  const before = nodesAfter(line ? line.first - 1 : -1);
  states.replaceChildren(...nodesAfter(line ? line.last : -1).map(({ fields, status }, index) => {
    const list = document.createElement("ul");
    list.style.height = `${Math.min(stateLines, MAX_STATE_LINES) * STATE_LINE_HEIGHT}px`;
    fields.forEach((field, position) => {
      const item = list.appendChild(textElement("li", field));
      item.classList.toggle("changed", field !== before[index].fields[position]);
    });
    const card = document.createElement("section");
    card.style.width = `${run.laneWidth}px`;
    card.classList.toggle("stopped", status !== "");
    card.append(textElement("h2", nameOf(index + 1) + (status && ` (${status})`)), list);
    return card;
  }));
  for (const item of states.querySelectorAll(".changed")) {
    const list = /** @type {HTMLElement} */ (item.parentElement);
    list.scrollTop += item.getBoundingClientRect().bottom - list.getBoundingClientRect().bottom;
  }
}

/** @param {Line} line */
function describe(line) {
  const place = isMessage(line) ? `${nameOf(line.from)} → ${nameOf(line.to)}` : nameOf(line.from);
  const text = line.type === "state" ? line.text.split("\n").join(", ") : line.text;
  return `Event ${line.first + 1} of ${rows.length} at ${formatTime(line.at)}: ${line.type} ${place}\n`
    + text + (line.detail && `: ${line.detail}`);
}

/**
 * Makes a line the current one, and scrolls it into view.
 * @param {number} index
 */
function show(index) {
  current = Math.max(0, Math.min(index, lines.length - 1));
  drawStates();
  element("current", HTMLElement).textContent = lines.length > 0 ? describe(lines[current]) : "No events.";
  if (lines.length > 0) {
    const height = viewport.clientHeight - states.offsetHeight;
    const margin = Math.min(60, height / 4);
    const lowest = tops[current + 1] + margin - height;
    viewport.scrollTop = Math.min(Math.max(viewport.scrollTop, lowest), tops[current] - margin);
  }
  drawLines();
}

/** @param {number} index */
function choose(index) {
  show(index);
  if (lines.length > 0) chosenRow = lines[current].first;
}

/** Applies the filters, and keeps the current line where it is on the screen. */
function refresh() {
  const offset = tops[current] - viewport.scrollTop;
  applyFilters();
  const index = lineOfRow(chosenRow);
  viewport.scrollTop = tops[index] - offset;
  show(index);
}

function unfold() {
  if (lines.length > 0 && lines[current].type === "fold" && folds.delete(lines[current].first)) refresh();
}

/**
 * Goes to the next line of a type, and starts over at the end.
 * @param {string} type
 */
function chooseNext(type) {
  const later = lines.findIndex((line, index) => index > current && line.type === type);
  const index = later >= 0 ? later : lines.findIndex((line) => line.type === type);
  if (index >= 0) choose(index);
}

/** @type {{button?: string, keys: string[], act: () => void}[]} */
const commands = [
  { button: "first", keys: ["Home"], act: () => choose(0) },
  { button: "previous", keys: ["ArrowLeft", "ArrowUp", "k"], act: () => choose(current - 1) },
  { button: "next", keys: ["ArrowRight", "ArrowDown", "j"], act: () => choose(current + 1) },
  { button: "last", keys: ["End"], act: () => choose(lines.length - 1) },
  { button: "fault", keys: ["f"], act: () => chooseNext("fault") },
  { button: "violation", keys: ["v"], act: () => chooseNext("violation") },
  { keys: ["PageUp"], act: () => choose(current - 20) },
  { keys: ["PageDown"], act: () => choose(current + 20) },
  { keys: ["Enter"], act: unfold },
  { keys: ["/"], act: () => textFilter.focus() },
];

/** @param {KeyboardEvent} event */
function onKey(event) {
  const target = event.target;
  if (target === textFilter && (event.key === "Enter" || event.key === "Escape")) textFilter.blur();
  const forControl = target === textFilter || target instanceof HTMLSelectElement
    || (target instanceof HTMLButtonElement && event.key === "Enter");
  const command = commands.find(({ keys }) => keys.includes(event.key));
  if (!command || forControl || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  if (target instanceof HTMLButtonElement) target.blur();
  command.act();
}

/** @param {MouseEvent} event */
function onClick(event) {
  const line = event.target instanceof Element && event.target.closest(".line");
  if (!line) return;
  choose(Number(line.getAttribute("data-index")));
  unfold();
}

function connectControls() {
  for (const { button, act } of commands) {
    if (button) element(button, HTMLButtonElement).addEventListener("click", act);
  }
  for (const type of ["fault", "violation"]) {
    element(type, HTMLButtonElement).hidden = !rows.some((row) => row.type === type);
  }
  for (const kind of [...new Set(rows.map((row) => row.kind))].sort()) {
    if (kind !== "") kindFilter.add(new Option(kind, kind));
  }
  run.nodes.forEach(([name], index) => nodeFilter.add(new Option(`from or to ${name}`, String(index + 1))));
  background.disabled = !rows.some((row) => row.background);
  folding.addEventListener("change", closeFolds);
  for (const control of [kindFilter, nodeFilter, background, folding]) control.addEventListener("change", refresh);
  textFilter.addEventListener("input", refresh);
  document.addEventListener("keydown", onKey);
  chart.addEventListener("click", onClick);
  viewport.addEventListener("scroll", drawLines);
  window.addEventListener("resize", drawLines);
}

states.style.paddingLeft = `${run.left}px`;
states.style.minWidth = `${run.width}px`;
connectControls();
closeFolds();
applyFilters();
drawStates();
viewport.scrollTop = tops[lineOfRow(run.begin)];
show(lineOfRow(run.focus));
