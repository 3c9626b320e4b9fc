"use strict";
// Decodes the run. Times are in microseconds.
const $ = (id) => document.getElementById(id);
const data = JSON.parse($("data").textContent);
const { lanes, messages } = data;
const count = messages.after.length;
const sent = new Float64Array(count);
const ended = new Float64Array(count);
const texts = new Array(count);
{
  const rests = $("texts").textContent.replaceAll("\u0001", "<").split("\n");
  let time = 0;
  for (let i = 0; i < count; i++) {
    sent[i] = time += messages.after[i];
    ended[i] = time + messages.took[i];
    texts[i] = (texts[i - messages.back[i]] ?? "").slice(0, messages.same[i]) + rests[i];
  }
}

// The vertical axis. A small run is drawn in event order, one row per event, so that messages that are
// microseconds apart do not overlap. Its times are replaced here by positions, which `realTime` converts back.
const MAX_ORDERED_EVENTS = 400;
const ROW = 1000;
const isOrdered = count > 0 && count + data.logs.length <= MAX_ORDERED_EVENTS;
// The real time of each row.
const rowTimes = [];
function position(time) {
  if (!isOrdered) return time;
  const row = rowTimes.findIndex((other) => other >= time);
  if (row <= 0) return row < 0 ? (rowTimes.length - 1) * ROW : 0;
  return (row - (rowTimes[row] - time) / (rowTimes[row] - rowTimes[row - 1])) * ROW;
}
function realTime(place) {
  if (!isOrdered) return place;
  const row = Math.max(0, Math.min(rowTimes.length - 2, Math.floor(place / ROW)));
  return rowTimes[row] + (rowTimes[row + 1] - rowTimes[row]) * (place / ROW - row);
}
if (isOrdered) {
  const events = [];
  for (let i = 0; i < count; i++) {
    events.push([sent[i], (place) => (sent[i] = ended[i] = place)]);
    if (ended[i] > sent[i]) events.push([ended[i], (place) => (ended[i] = place)]);
  }
  for (const log of data.logs) events.push([log[1], (place) => (log[1] = place)]);
  events.sort((one, other) => one[0] - other[0]);
  events.forEach(([time, move], row) => {
    rowTimes.push(time);
    move(row * ROW);
  });
  rowTimes.push(Math.max(data.end, rowTimes.at(-1)));
  for (const op of data.operations) [op[1], op[2]] = [position(op[1]), position(op[1] + op[2]) - position(op[1])];
  for (const mark of data.marks) mark[1] = position(mark[1]);
  for (const area of data.areas) [area.from, area.to] = [position(area.from), position(area.to)];
  data.at = position(data.at);
  data.end = (rowTimes.length - 1) * ROW;
  $("axis").textContent = "Events run down in their order, not to scale.";
}
