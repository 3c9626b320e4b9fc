// Draws the visible part of the message diagram. Runs after axis.js and shares its globals.

// The latest end time in each block of messages, so that `between` can skip blocks with nothing in flight.
const BLOCK = 256;
const blocks = new Float64Array(Math.ceil(count / BLOCK));
ended.forEach((time, i) => {
  blocks[Math.floor(i / BLOCK)] = Math.max(blocks[Math.floor(i / BLOCK)], time);
});

// The state of the view. `about[i]` is 1 if message i matches the search, and `reached[lane]` is when that
// node first sent or received a match. `scale` is in pixels per microsecond.
const state = { now: 0, scale: 0.001, chosen: -1, hovered: -1, about: null, reached: [], playing: false };
const HEAD = 26,
  LEFT = 58;
// The y coordinate of time 0, just below the lane names.
const TOP = HEAD + 16;
const seconds = (time, digits = 3) => `${(realTime(time) / 1e6).toFixed(digits)} s`;
const firstTime = () => $("scroll").scrollTop / state.scale;
const y = (time) => TOP + (time - firstTime()) * state.scale;
const timeAt = (place) => firstTime() + (place - TOP) / state.scale;

let colours = {};
function readColours() {
  const style = getComputedStyle(document.documentElement);
  const names = [
    "ink",
    "muted",
    "line",
    "page",
    "card",
    "bad",
    "nodes",
    "services",
    "clients",
    "reach",
    "now",
    "bar",
    "open",
    "killed",
    "stopped",
    "cut",
  ];
  colours = Object.fromEntries(names.map((name) => [name, style.getPropertyValue(`--${name}`).trim()]));
}

// Lanes from left to right: each node followed by its clients, then the services.
const of = (kind) => lanes.map((lane, i) => i).filter((i) => lanes[i].kind === kind);
const nodes = of("node");
const order = [
  ...nodes.flatMap((node) => [node, ...of("client").filter((i) => lanes[i].of === node)]),
  ...of("service"),
];
const room = (i) => (lanes[i].kind === "client" ? 0.75 : 1);
const xs = new Float64Array(lanes.length);
let unit = 0;
function layOut(width) {
  unit = (width - LEFT - 8) / order.reduce((sum, i) => sum + room(i), 0);
  let x = LEFT;
  for (const i of order) {
    xs[i] = x + (room(i) * unit) / 2;
    x += room(i) * unit;
  }
}

// Calls `each` with the index of every message that is in flight at some time between `from` and `to`.
function between(from, to, each) {
  for (let block = 0; block < blocks.length && sent[block * BLOCK] <= to; block++) {
    if (blocks[block] < from) continue;
    const last = Math.min(count, (block + 1) * BLOCK);
    for (let i = block * BLOCK; i < last && sent[i] <= to; i++) if (ended[i] >= from) each(i);
  }
}

// Returns [x1, y1, x2, y2] of a message's line. An undelivered message stops short of its receiver.
function line(i) {
  const [from, to] = [xs[messages.from[i]], xs[messages.to[i]]];
  const short = messages.lost[i] === 0 ? 0 : (Math.sign(to - from) * unit) / 2;
  return [from, y(sent[i]), to - short, y(ended[i])];
}

// Returns how far the middle of a line sags. Messages with no latency would overlap, so lines to the right
// bend up and lines to the left bend down, longer ones more.
const bend = ([x1, y1, x2, y2]) =>
  Math.sign(x1 - x2) * Math.min(18, 4 + Math.abs(x1 - x2) / 60) * Math.max(0, 1 - (y2 - y1) / 16);
// Returns the point at the fraction `part` of a bent line.
const along = (ends, part) => [
  ends[0] + (ends[2] - ends[0]) * part,
  ends[1] + (ends[3] - ends[1]) * part + 4 * bend(ends) * part * (1 - part),
];

const kindOf = (i) => {
  const kinds = [lanes[messages.from[i]].kind, lanes[messages.to[i]].kind];
  return kinds.includes("client") ? "clients" : kinds.includes("service") ? "services" : "nodes";
};

function canvas(element, width, height) {
  const ratio = devicePixelRatio || 1;
  if (element.width !== Math.round(width * ratio) || element.height !== Math.round(height * ratio)) {
    element.width = Math.round(width * ratio);
    element.height = Math.round(height * ratio);
  }
  const pen = element.getContext("2d");
  pen.setTransform(ratio, 0, 0, ratio, 0, 0);
  pen.clearRect(0, 0, width, height);
  pen.font = "12px system-ui, sans-serif";
  pen.textBaseline = "middle";
  return pen;
}

function drawAreas(pen, width, height) {
  for (const area of data.areas) {
    const [from, to] = [Math.max(y(area.from), HEAD), Math.min(y(area.to), height)];
    if (to <= HEAD || from >= height) continue;
    pen.fillStyle = colours[{ "cut off": "cut", killed: "killed", stopped: "stopped" }[area.kind]];
    if (area.kind === "cut off") {
      pen.globalAlpha = 0.09;
      pen.fillRect(LEFT, from, width, to - from);
    }
    pen.globalAlpha = 0.2;
    for (const i of area.lanes) pen.fillRect(xs[i] - unit / 2, from, unit, to - from);
    pen.globalAlpha = 1;
    area.labels = area.lanes.length > 0 ? area.lanes.map((i) => [area.label ?? area.kind, xs[i]]) : [["network cut", width - 50]];
    area.y = Math.min(from + 10, to - 6);
  }
}

function drawLanes(pen, height) {
  lanes.forEach((lane, i) => {
    pen.strokeStyle = lane.kind === "client" ? colours.line : colours.muted;
    pen.lineWidth = 1;
    pen.setLineDash(lane.kind === "client" ? [2, 3] : []);
    pen.beginPath();
    pen.moveTo(xs[i], HEAD);
    pen.lineTo(xs[i], height);
    pen.stroke();
    const reached = state.reached[i] ?? Infinity;
    if (reached < timeAt(height) && !(state.playing && reached > state.now)) {
      pen.fillStyle = colours.reach;
      const from = Math.max(y(reached), HEAD);
      const wide = Math.min(14, unit * 0.6);
      pen.fillRect(xs[i] - wide / 2, from, wide, (state.playing ? y(state.now) : height) - from);
    }
  });
  pen.setLineDash([]);
}

function drawOperations(pen, height) {
  const fills = [colours.open, colours.bar, colours.bad, colours.open];
  const wide = Math.min(7, unit * 0.4);
  const [from, to] = [timeAt(HEAD), state.playing ? state.now : timeAt(height)];
  pen.globalAlpha = state.about ? 0.35 : 0.9;
  for (const [lane, begun, took, kind] of data.operations) {
    if (begun > to || begun + took < from) continue;
    pen.fillStyle = fills[kind];
    pen.fillRect(xs[lane] - wide / 2, y(begun), wide, Math.max(2, took * state.scale));
  }
  pen.globalAlpha = 1;
}

function drawMessages(pen, height) {
  const limit = state.playing ? state.now : Infinity;
  const paths = {};
  const path = (name) => (paths[name] ??= new Path2D());
  const shown = [];
  const faint = [];
  between(timeAt(HEAD), Math.min(limit, timeAt(height)), (i) =>
    (!state.about || state.about[i] ? shown : faint).push(i),
  );
  // Samples about `most` lines; drawing more would look no different.
  const some = (all, most) =>
    all.length > most ? all.filter((_, k) => k % Math.ceil(all.length / most) === 0) : all;
  for (const i of some(faint, 3000)) trace(path("faint"), i, limit);
  const isSparse = shown.length < 1500;
  for (const i of some(shown, 10000)) {
    const isLost = messages.lost[i] > 0 && messages.lost[i] < 4;
    const name = isLost ? "bad" : kindOf(i);
    const ends = trace(path(name), i, limit);
    if (ended[i] > limit) continue;
    if (isLost) cross(path("bad"), ends[2], ends[3]);
    else if (isSparse) tip(path(`${name} tip`), ends);
  }
  for (const [name, path] of Object.entries(paths)) {
    const [colour, isTip] = name.split(" ");
    pen.strokeStyle = pen.fillStyle = colours[colour] ?? colours.muted;
    pen.globalAlpha =
      colour === "faint"
        ? Math.max(0.06, Math.min(0.25, 60 / faint.length))
        : isSparse
          ? 1
          : Math.max(0.15, 900 / shown.length);
    pen.lineWidth = colour === "faint" ? 1 : state.about ? 1.6 : isSparse ? 1.2 : 0.8;
    if (isTip) pen.fill(path);
    else pen.stroke(path);
  }
  pen.globalAlpha = 1;
  return shown;
}

// Adds the line of message `i`, up to the time `limit`, to `path`. Returns the ends of the whole line.
function trace(path, i, limit) {
  const ends = line(i);
  const [x1, y1, x2, y2] = ends;
  const part = ended[i] > limit ? (limit - sent[i]) / (ended[i] - sent[i]) : 1;
  path.moveTo(x1, y1);
  path.quadraticCurveTo(x1 + ((x2 - x1) / 2) * part, y1 + ((y2 - y1) / 2 + 2 * bend(ends)) * part, ...along(ends, part));
  return ends;
}

function cross(path, x, y) {
  for (const side of [-4, 4]) {
    path.moveTo(x - 4, y - side);
    path.lineTo(x + 4, y + side);
  }
}

function tip(path, ends) {
  const [x1, y1, x2, y2] = ends;
  const steep = y2 - y1 - 4 * bend(ends);
  const length = Math.hypot(x2 - x1, steep) || 1;
  const [x, y] = [(6 * (x2 - x1)) / length, (6 * steep) / length];
  path.moveTo(x2, y2);
  path.lineTo(x2 - x - y / 2.5, y2 - y + x / 2.5);
  path.lineTo(x2 - x + y / 2.5, y2 - y - x / 2.5);
}

// Draws the labels that fit, in order of priority: counterexample, faults, selected messages, the rest.
function drawLabels(pen, shown, logs, width, height) {
  const taken = [];
  const place = (text, x, y, colour, isNeeded, align = "left") => {
    const wide = pen.measureText(text).width;
    const left = Math.max(LEFT, Math.min(width - wide - 4, align === "center" ? x - wide / 2 : x));
    const isFree = (y) =>
      taken.every(([other, row, size]) => Math.abs(row - y) > 14 || left > other + size + 4 || other > left + wide + 4);
    // A required label moves to a nearby free row; any other label is dropped.
    if (isNeeded) y = [y, y + 15, y - 15, y + 30, y - 30].find((row) => row > HEAD + 6 && isFree(row)) ?? y;
    else if (!isFree(y)) return false;
    if (y < HEAD + 6 || y > height) return false;
    taken.push([left, y, wide]);
    // A background keeps lines from striking through the label.
    Object.assign(pen, { fillStyle: colours.page, globalAlpha: 0.85, textAlign: "left" });
    pen.fillRect(left - 2, y - 7, wide + 4, 14);
    Object.assign(pen, { fillStyle: colour, globalAlpha: 1 });
    pen.fillText(text, left, y);
    return true;
  };
  for (const [lane, begun, words] of data.marks) {
    if (state.playing && begun > state.now) continue;
    const at = y(begun);
    if (at < HEAD || at > height) continue;
    pen.strokeStyle = colours.bad;
    pen.lineWidth = 2;
    pen.strokeRect(xs[lane] - 6, at - 3, 12, 12);
    place(words, xs[lane] + 12, at - 10, colours.bad, true);
  }
  for (const area of data.areas) {
    if (!(y(area.to) > HEAD && y(area.from) < height)) continue;
    for (const [words, x] of area.labels ?? []) place(words, x, area.y, colours.ink, false, "center");
  }
  const named = new Set();
  for (const i of [state.chosen, state.hovered]) {
    if (i < 0 || ended[i] < timeAt(HEAD) || sent[i] > timeAt(height)) continue;
    const path = new Path2D();
    const [x, middle] = along(trace(path, i, Infinity), 0.5);
    Object.assign(pen, { strokeStyle: colours.ink, lineWidth: 2.5 });
    pen.stroke(path);
    place(label(i), x, Math.max(HEAD + 8, Math.min(height - 8, middle)), colours.ink, true, "center");
    named.add(`${messages.from[i]} ${label(i)}`);
  }
  const labelLogs = () => {
    for (const [lane, at, text] of logs.length > 150 ? [] : logs) {
      place(text.length > 48 ? `${text.slice(0, 48)}…` : text, xs[lane] + 7, y(at), colours.stopped, false);
    }
  };
  if (shown.length > 150) return labelLogs();
  for (const i of shown) {
    const kind = kindOf(i);
    if (kind === "clients" && unit < 40) continue;
    // Label a message only once if a node sends it to many receivers.
    const key = `${messages.from[i]} ${label(i)}`;
    if (named.has(key)) continue;
    named.add(key);
    // Prefer a spot near the sender, where lines have not crossed yet, and on the outer side of the bend.
    const ends = line(i);
    [1 / 3, 1 / 2, 2 / 3].some((part) => {
      const [x, above] = along(ends, part);
      return place(label(i), x, above + (bend(ends) > 0 ? 8 : -8), colours[kind], false, "center");
    });
  }
  labelLogs();
}

// Draws a dot for each line of stderr, and returns the visible lines.
function drawLogs(pen, height) {
  const [from, to] = [timeAt(HEAD), state.playing ? state.now : timeAt(height)];
  const shown = data.logs.filter(([, at]) => from <= at && at <= to);
  pen.fillStyle = colours.stopped;
  for (const [lane, at] of shown) pen.fillRect(xs[lane] - 2.5, y(at) - 2.5, 5, 5);
  return shown;
}

function drawTimes(pen, height) {
  if (isOrdered) {
    Object.assign(pen, { textAlign: "right", fillStyle: colours.muted });
    const step = Math.ceil(16 / (ROW * state.scale)) * ROW;
    for (let at = 0; at <= data.end && y(at) < height; at += step) {
      if (at === 0 || seconds(at) !== seconds(at - step)) pen.fillText(seconds(at), LEFT - 4, y(at));
    }
    return;
  }
  const steps = [1, 2, 5]
    .flatMap((digit) => [...Array(9).keys()].map((power) => digit * 10 ** power))
    .sort((a, b) => a - b);
  const step = steps.find((step) => step * state.scale > 48) ?? 1e9;
  const digits = Math.max(0, 6 - Math.floor(Math.log10(step)));
  pen.textAlign = "right";
  for (let time = Math.ceil(timeAt(HEAD) / step) * step; y(time) < height && time <= data.end; time += step) {
    pen.fillStyle = colours.muted;
    const text = seconds(time, digits);
    pen.fillText(digits > 3 ? text.slice(0, -2) : text, LEFT - 8, Math.max(y(time), HEAD + 7));
    pen.fillStyle = colours.line;
    pen.fillRect(LEFT - 4, y(time), 4, 1);
  }
}

function drawHead(pen, width) {
  pen.fillStyle = colours.page;
  pen.fillRect(0, 0, width, HEAD);
  pen.fillStyle = colours.line;
  pen.fillRect(0, HEAD - 1, width, 1);
  lanes.forEach((lane, i) => {
    const isClient = lane.kind === "client";
    pen.font = isClient ? "11px system-ui, sans-serif" : `600 ${Math.min(12, unit * 0.65)}px system-ui, sans-serif`;
    const names = isClient
      ? [lane.name, lane.name.replace("client ", "c")]
      : [lane.name, lane.name.replace(/^client (\d+'s) node$/, "c$1")];
    const space = room(i) * unit + (isClient ? -4 : unit * 0.5);
    const name = names.find((name) => pen.measureText(name).width < space);
    if (name === undefined && isClient) return;
    pen.textAlign = "center";
    pen.fillStyle = isClient ? colours.muted : colours.ink;
    pen.fillText(name ?? names.at(-1), xs[i], HEAD / 2);
  });
}

function draw() {
  const { clientWidth: width, clientHeight: height } = $("scroll");
  $("view").style.height = `${height}px`;
  $("length").style.height = `${Math.max(0, data.end * state.scale + 60 - height + HEAD)}px`;
  const pen = canvas($("view"), width, height);
  layOut(width);
  drawAreas(pen, width, height);
  drawLanes(pen, height);
  drawOperations(pen, height);
  const shown = drawMessages(pen, height);
  pen.fillStyle = colours.now;
  pen.fillRect(LEFT - 4, y(state.now), width, 1);
  between(state.now, state.now, (i) => {
    if ((state.about && !state.about[i]) || shown.length > 1500 || ended[i] === sent[i]) return;
    const [x1, , x2] = line(i);
    pen.beginPath();
    pen.arc(x1 + ((x2 - x1) * (state.now - sent[i])) / (ended[i] - sent[i]), y(state.now), 3.5, 0, 7);
    pen.fill();
  });
  drawTimes(pen, height);
  drawLabels(pen, state.playing ? [] : shown, drawLogs(pen, height), width, height);
  drawHead(pen, width);
  drawMap(height);
}

// The minimap of the whole run: a histogram of messages over time, the faults, and the viewport.
const BINS = 300;
const bins = [new Float64Array(BINS), new Float64Array(BINS)];
function countBins() {
  bins.forEach((bin) => bin.fill(0));
  for (let i = 0; i < count; i++) {
    const bin = Math.min(BINS - 1, Math.floor((sent[i] / data.end) * BINS));
    bins[0][bin]++;
    if (state.about?.[i]) bins[1][bin]++;
  }
}
function drawMap(height) {
  const width = $("map").clientWidth;
  const pen = canvas($("map"), width, height);
  const at = (time) => (time / data.end) * height;
  for (const area of data.areas) {
    pen.globalAlpha = 0.3;
    pen.fillStyle = colours[{ "cut off": "cut", killed: "killed", stopped: "stopped" }[area.kind]];
    pen.fillRect(0, at(area.from), width, at(area.to - area.from));
  }
  pen.globalAlpha = 1;
  const most = Math.max(...bins[0], 1);
  bins.forEach((bin, isAbout) => {
    pen.fillStyle = isAbout ? colours.nodes : colours.muted;
    pen.globalAlpha = isAbout || !state.about ? 0.9 : 0.4;
    // A minimum width keeps a single message visible.
    bin.forEach(
      (n, i) =>
        n && pen.fillRect(0, (i / BINS) * height, Math.max(isAbout ? 10 : 1, (n / most) * width), height / BINS),
    );
  });
  pen.globalAlpha = 1;
  pen.fillStyle = colours.bad;
  for (const [, begun] of data.marks) pen.fillRect(width - 10, at(begun) - 1, 10, 3);
  pen.fillStyle = colours.now;
  pen.fillRect(0, at(state.now), width, 1);
  pen.strokeStyle = colours.ink;
  pen.lineWidth = 1.5;
  pen.strokeRect(1, at(firstTime()), width - 2, Math.max(4, ((height - HEAD) / state.scale / data.end) * height));
}
