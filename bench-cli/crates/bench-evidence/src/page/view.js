// Playback and input handling for the message diagram. Runs after search.js and shares its globals.

// The text of the search box when the page opens.
const preset = data.follow.join(" ");
// The terms of the current search.
let followed = [];
// The indices of the messages that are not faded, or null if none is.
let highlighted = null;
// Whether Play begins with the first of them, since the reader has chosen no time since.
let playsFromStart = false;

// Highlights the messages with the value in `text`. Those of the preset include what the finding names.
function follow(text, isPreset = text !== "" && text === preset) {
  $("follow").value = text;
  let found = [];
  followed = [];
  if (isPreset) [found, followed] = [carrying(data.follow), data.follow];
  else if (text !== "") [found, followed] = about(text);
  const named = isPreset ? data.named : [];

  highlighted = text === "" && named.length === 0 ? null : [...new Set([...found, ...named])].sort((a, b) => a - b);
  state.about = highlighted && new Uint8Array(count);
  for (const i of highlighted ?? []) state.about[i] = 1;
  state.reached = firstContacts(found);
  playsFromStart = true;

  if (text !== "") $("found").textContent = searchInWords(text, found);
  else $("found").textContent = highlighted ? `${messageCount(highlighted)} of this finding; Esc shows all` : "";
  countBins();
  shownAnswers = [];
  refresh();
}

// Returns when each node first sent or received one of the `found` messages, by lane.
function firstContacts(found) {
  const times = [];
  const note = (lane, time) => {
    if (lanes[lane].kind === "node") times[lane] = Math.min(times[lane] ?? Infinity, time);
  };
  for (const i of found) {
    note(messages.from[i], sent[i]);
    if (messages.lost[i] === 0) note(messages.to[i], ended[i]);
  }
  return times;
}

const messageCount = (all) => `${all.length} message${all.length === 1 ? "" : "s"}`;
function searchInWords(text, found) {
  const lost = found.filter((i) => messages.lost[i] > 0 && messages.lost[i] < 4).length;
  let words = messageCount(highlighted) + (lost > 0 ? `, ${lost} lost` : "");
  const guessed = found.filter((i) => isGuess(i, followed));
  if (guessed.length > 0) words += `; ${guessed.length} marked by a guess at your node's own format`;
  if (text === preset && data.marks.length === 0) words += "; this value was the slowest to reach all nodes";
  const without = nodes.filter((i) => state.reached[i] === undefined).map((i) => lanes[i].name);
  if (found.length > 0 && without.length > 0 && data.is_complete) {
    const who = without.length > 4 ? `${without.length} of ${nodes.length} nodes` : without.join(", ");
    words += `; ${who} ${guessed.length > 0 || isKafka ? "may never have" : "never"} received ${text}`;
  }
  return words;
}

// A message's label is its type and an abbreviation of its payload.
const short = (text) => (text.length > 26 ? `${text.slice(0, 26)}…` : text);
function content(i) {
  const json = parsed(i);
  if (!isObject(json)) return short(plain(json));
  if ("from" in json && "to" in json) return short(`${plain(json.key)}: ${plain(json.from)} → ${plain(json.to)}`);
  const named = ["message", "messages", "values", "value", "msg", "text"].find((name) => name in json);
  const value = named !== undefined ? json[named] : fields(json).find(([name]) => name !== "type")?.[1];
  if (["value", "msg"].includes(named) && "key" in json) return short(`${plain(json.key)} = ${plain(value)}`);
  if (value === undefined) return "";
  const isList = Array.isArray(value) && value.length > 4 && !isObject(value[0]);
  if (!isList) return short(plain(value));
  if (followed.length !== 1) return `${value.length} values`;
  return `${value.length} values, ${mentions(i, followed[0]) ? "with" : "without"} ${followed[0]}`;
}
const labels = new Map();
function label(i) {
  const key = `${i} ${followed}`;
  if (!labels.has(key)) {
    labels.set(key, `${parsed(i).type ?? ""} ${content(i)}`.trim());
  }
  return labels.get(key);
}

// For each lane, the indices of its replies to clients that have a payload, in order of time.
const answers = lanes.map(() => []);
for (let i = 0; i < count; i++) {
  const isAnswer =
    lanes[messages.to[i]].kind === "client" && /"(?!type"|msg_id"|in_reply_to")[^"]*"\s*:/.test(texts[i]);
  if (isAnswer) answers[messages.from[i]].push(i);
}
let shownAnswers = [];
function showAnswers() {
  if ($("answers").rows.length === 0) {
    for (const node of nodes) {
      const row = $("answers").insertRow();
      const name = document.createElement("th");
      name.scope = "row";
      name.textContent = lanes[node].name;
      row.append(name);
      row.insertCell();
      row.insertCell();
    }
  }
  nodes.forEach((node, place) => {
    const all = answers[node];
    let [low, high] = [0, all.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (sent[all[middle]] <= state.now) low = middle + 1;
      else high = middle;
    }
    const i = all[low - 1] ?? -1;
    if (shownAnswers[place] === i) return;
    shownAnswers[place] = i;
    const row = $("answers").rows[place];
    row.cells[1].textContent = i < 0 ? "nothing yet" : label(i).replace(/^\S+_ok /, "");
    row.cells[2].textContent = i < 0 ? "" : seconds(sent[i], 2);
    row.className = i >= 0 && state.about?.[i] ? "on" : "";
  });
}

// Lists the last lines of stderr up to the current time.
function showLogs() {
  const next = data.logs.findIndex(([, at]) => at > state.now);
  const end = next < 0 ? data.logs.length : next;
  const lines = data.logs.slice(Math.max(0, end - 6), end);
  $("logs").hidden = lines.length === 0;
  $("logs").lastChild.textContent = lines
    .map(([lane, at, text]) => `${seconds(at)} ${lanes[lane].name}: ${text}`)
    .join("\n");
}

const LOSS_REASONS = [
  "",
  "lost at random",
  "lost in a network partition",
  "lost, because its receiver was killed",
  "still in flight when the run ended",
];
const hint = $("message").firstElementChild;
// Selects message `i`, or none for -1. The request of a proof is shown with its reply.
function choose(i) {
  state.chosen = i;
  const shown = i in data.replies ? [i, data.replies[i]] : [i];
  $("message").replaceChildren(...(i < 0 ? [hint] : shown.flatMap(inDetail)));
  refresh();
}

// Returns the elements that show message `i` in the side panel.
function inDetail(i) {
  const [from, to] = [messages.from[i], messages.to[i]].map((place) => lanes[place].name);
  const head = document.createElement("p");
  const name = document.createElement("strong");
  name.textContent = `${from} → ${to}`;
  const took = `${((realTime(ended[i]) - realTime(sent[i])) / 1000).toFixed(1)} ms`;
  head.append(
    name,
    document.createElement("br"),
    `sent at ${seconds(sent[i])}, ${LOSS_REASONS[messages.lost[i]] || `took ${took}`}`,
  );
  const text = document.createElement("pre");
  // Each value becomes a button that searches for it.
  const MAX_CHARS = 4000;
  for (const [part, isName] of texts[i]
    .slice(0, MAX_CHARS)
    .matchAll(/"(?:[^"\\]|\\.)*"(\s*:)?|-?\d+(?:\.\d+)?|[^"\d-]+|./g)) {
    if (/^["\d-]/.test(part) && !isName && part.length < 40) {
      const button = document.createElement("button");
      button.type = "button";
      button.textContent = part;
      button.title = "Follow this value";
      text.append(button);
    } else {
      text.append(part);
    }
  }
  if (texts[i].length > MAX_CHARS) text.append("…");
  return [head, text];
}

let isDue = false;
function refresh() {
  if (isDue) return;
  isDue = true;
  requestAnimationFrame(() => {
    isDue = false;
    $("clock").textContent = seconds(state.now);
    showAnswers();
    showLogs();
    draw();
  });
}

// Scrolls so that `time` is at the fraction `part` of the viewport's height.
function show(time, part = 0.5) {
  const height = $("scroll").clientHeight - HEAD;
  $("length").style.height = `${data.end * state.scale + 60}px`;
  $("scroll").scrollTop = time * state.scale - height * part;
}
function moveTo(time) {
  state.now = Math.max(0, Math.min(data.end, time));
  const place = (y(state.now) - HEAD) / ($("scroll").clientHeight - HEAD);
  if (place < 0.05 || place > 0.95) show(state.now, place < 0.05 ? 0.3 : 0.7);
  refresh();
}
function zoom(factor) {
  // The scale is capped, because browsers limit an element's height to some ten million pixels.
  const height = $("scroll").clientHeight - HEAD;
  const middle = timeAt(HEAD + height / 2);
  const isNowInView = Math.abs(state.now - middle) * state.scale < height / 2;
  const centre = isNowInView ? state.now : middle;
  const part = (y(centre) - HEAD) / height;
  state.scale = Math.max(height / (data.end + 1), Math.min(1.2e7 / (data.end + 1), 2, state.scale * factor));
  show(centre, part);
  refresh();
}

// Moves to the next (1) or previous (-1) sending or end of a message that matches the search. Messages of the
// same instant take turns in the order of their indices.
function step(direction) {
  pause();
  playsFromStart = false;
  const isBeyond = ([time, i], [otherTime, other]) => (time - otherTime || i - other) * direction > 0;
  const isAtChosen = [sent[state.chosen], ended[state.chosen]].includes(state.now);
  const here = [state.now, isAtChosen ? state.chosen : direction * Infinity];
  let next = null;
  for (let i = 0; i < count; i++) {
    if (state.about && !state.about[i]) continue;
    for (const time of [sent[i], ended[i]]) {
      if (isBeyond([time, i], here) && (next === null || isBeyond(next, [time, i]))) next = [time, i];
    }
  }
  if (next === null) return;
  moveTo(next[0]);
  choose(next[1]);
}

function pause() {
  state.playing = false;
  $("play").textContent = "▶ Play";
  refresh();
}
// Moves on to the next highlighted message, if none is in flight within `margin` of the current time.
function skipIdleTime(margin) {
  const next = highlighted.find((i) => ended[i] + margin >= state.now);
  if (next !== undefined) state.now = Math.max(state.now, sent[next] - margin);
}
function play() {
  if (state.playing) return pause();
  state.playing = true;
  choose(-1);
  $("play").textContent = "❚❚ Stop";
  if (y(state.now) < HEAD || y(state.now) > $("scroll").clientHeight) state.now = timeAt(HEAD);
  else if (state.now >= data.end || (playsFromStart && highlighted)) moveTo(sent[highlighted?.[0]] ?? 0);
  playsFromStart = false;
  let last = performance.now();
  const frame = () => {
    if (!state.playing) return;
    const time = performance.now();
    const height = $("scroll").clientHeight;
    // Playback covers one viewport in eight seconds.
    state.now += ((Math.min(100, time - last) / 8000) * height) / state.scale;
    last = time;
    if (highlighted) skipIdleTime((0.05 * height) / state.scale);
    if (state.now >= data.end) {
      state.now = data.end;
      pause();
    }
    if (y(state.now) > height * 0.7) $("scroll").scrollTop += y(state.now) - height * 0.7;
    refresh();
    requestAnimationFrame(frame);
  };
  requestAnimationFrame(frame);
}

// Returns the index of the message whose line is nearest to a point, or -1 if none is within 7 pixels.
function nearest(px, py) {
  let [best, distance] = [-1, 7];
  between(timeAt(py - 16), timeAt(py + 16), (i) => {
    if (state.about && !state.about[i]) return;
    const ends = line(i);
    const [dx, dy] = [ends[2] - ends[0], ends[3] - ends[1]];
    const part = ((px - ends[0]) * dx + (py - ends[1]) * dy) / (dx * dx + dy * dy || 1);
    const [x, y] = along(ends, Math.max(0, Math.min(1, part)));
    const away = Math.hypot(px - x, py - y);
    if (away < distance) [best, distance] = [i, away];
  });
  return best;
}

$("view").addEventListener("click", (event) => {
  pause();
  playsFromStart = false;
  state.now = Math.max(0, Math.min(data.end, timeAt(event.offsetY)));
  choose(nearest(event.offsetX, event.offsetY));
});
$("view").addEventListener("pointermove", (event) => {
  const hovered = nearest(event.offsetX, event.offsetY);
  if (hovered !== state.hovered) {
    state.hovered = hovered;
    refresh();
  }
});
$("view").addEventListener("pointerleave", () => {
  state.hovered = -1;
  refresh();
});
$("scroll").addEventListener("scroll", refresh);
for (const name of ["pointerdown", "pointermove"]) {
  $("map").addEventListener(name, (event) => {
    if (event.buttons === 0 && name === "pointermove") return;
    pause();
    show((event.offsetY / $("map").clientHeight) * data.end);
    refresh();
  });
}
$("play").addEventListener("click", play);
$("back").addEventListener("click", () => step(-1));
$("next").addEventListener("click", () => step(1));
$("in").addEventListener("click", () => zoom(1.6));
$("out").addEventListener("click", () => zoom(1 / 1.6));
$("message").addEventListener("click", (event) => {
  if (event.target.tagName === "BUTTON") search(event.target.textContent.replace(/^"|"$/g, ""));
});
let searched;
function search(text) {
  if (text === searched) return;
  searched = text;
  choose(-1);
  follow(text.trim());
  history.replaceState(null, "", text.trim() === "" ? " " : `#${encodeURIComponent(text.trim())}`);
}
// Follows a value, and moves to its first message.
function searchFromStart(text) {
  search(text);
  if (highlighted?.length > 0) moveTo(sent[highlighted[0]]);
}
// Returns the value that the address names after its "#".
function valueInAddress() {
  const hash = location.hash.slice(1);
  try {
    return decodeURIComponent(hash);
  } catch {
    return hash;
  }
}
$("follow").addEventListener("change", () => searchFromStart($("follow").value));
$("follow").addEventListener("search", () => searchFromStart($("follow").value));
addEventListener("hashchange", () => searchFromStart(valueInAddress()));
document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  const isTyping = event.target.matches?.("input");
  const keys = {
    " ": play,
    ArrowLeft: () => step(-1),
    ArrowRight: () => step(1),
    "+": () => zoom(1.6),
    "=": () => zoom(1.6),
    "-": () => zoom(1 / 1.6),
    "/": () => $("follow").focus(),
    Escape: () => {
      choose(-1);
      search("");
      $("scroll").focus();
    },
  };
  // The arrow keys then step through what was found. Leaving the box starts the search.
  if (event.key === "Enter" && event.target === $("follow")) return $("scroll").focus();
  if ([" ", "Enter"].includes(event.key) && event.target.matches?.("tr[data-at]")) {
    event.preventDefault();
    return event.target.click();
  }
  const isButton = event.key === " " && event.target.matches?.("button, summary");
  if (!(event.key in keys) || (isTyping && event.key !== "Escape") || isButton) return;
  event.preventDefault();
  keys[event.key]();
});
// Returns the index of the message that a table row stands for, or -1 if the page lacks it.
function messageOfRow(row) {
  const i = Number(row.dataset.message) - data.skipped;
  return i >= 0 && i < count ? i : -1;
}
// A click on a table row scrolls to its time, and selects its message, if any.
document.addEventListener("click", (event) => {
  const row = event.target.closest?.("tr[data-at]");
  if (!row) return;
  pause();
  playsFromStart = true;
  const i = messageOfRow(row);
  state.now = i < 0 ? position(Number(row.dataset.at)) : sent[i];
  show(state.now, 0.3);
  choose(i);
  $("run").scrollIntoView({ block: "nearest" });
});

function paint() {
  readColours();
  draw();
}
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", paint);
// The layout for paper loses the position on the screen.
let scrolledBeforePrint = 0;
addEventListener("beforeprint", () => {
  scrolledBeforePrint = $("scroll").scrollTop;
  document.documentElement.dataset.print = "";
  paint();
});
addEventListener("afterprint", () => {
  delete document.documentElement.dataset.print;
  $("scroll").scrollTop = scrolledBeforePrint;
  paint();
});
new ResizeObserver(refresh).observe($("scroll"));

if (data.left_out > 0) {
  const note = document.createElement("p");
  note.className = "note";
  note.textContent = `Showing ${count} of ${count + data.left_out} messages, from ${seconds(sent[0])} to ${seconds(sent.at(-1))}.`;
  $("run").append(note);
}

// Sets the initial search, zoom and scroll position from the URL's fragment, or else from `data`.
function begin() {
  readColours();
  const hash = valueInAddress().trim();
  // A small run, such as a shrunk counterexample, is readable without fading any messages.
  const isSmall = !hash && count <= 60;
  if (isSmall || hash) follow(hash);
  else follow(preset, true);
  const first = hash && highlighted.length > 0 ? sent[highlighted[0]] : data.at;
  if (data.decisive !== null && !hash) choose(data.decisive);
  const height = $("scroll").clientHeight - HEAD;
  if (isOrdered) {
    state.scale = Math.max(18, Math.min(40, (height * 0.9 * ROW) / data.end)) / ROW;
    state.now = state.chosen < 0 ? first : sent[state.chosen];
    show(state.now, 0.4);
    return refresh();
  }
  const shown = [];
  for (let i = 0; i < count && shown.length < 40; i++) {
    if (sent[i] >= first && (!state.about || state.about[i]) && kindOf(i) !== "clients") shown.push(i);
  }
  // A run without a journal has no messages between nodes, so frame the counterexample's operations.
  const proofs =
    shown.length > 0
      ? []
      : data.operations.filter(([lane, at]) => data.marks.some((mark) => mark[0] === lane && mark[1] === at));
  const last = Math.max(
    first + 1000,
    ...shown.map((i) => ended[i]),
    ...proofs.map(([, begun, took]) => begun + took),
  );
  // Show 4 to 20 times the median message latency, so that lines are neither flat nor steep.
  const near = [];
  for (let i = sent.findIndex((time) => time >= first); i >= 0 && i < count && near.length < 200; i++) {
    if (kindOf(i) !== "clients" && messages.lost[i] === 0) near.push(ended[i] - sent[i]);
  }
  const usual = near.sort((a, b) => a - b)[near.length >> 1];
  const span = usual > 0 ? Math.max(4 * usual, Math.min(20 * usual, last - first)) : last - first;
  state.scale = Math.min(2, (height * 0.8) / span);
  zoom(1);
  state.now = state.chosen < 0 ? Math.min(last, first + span) : first;
  show(first, state.chosen < 0 ? 0.08 : 0.3);
  refresh();
}
begin();
document.documentElement.dataset.ready = "";
