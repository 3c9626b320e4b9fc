// Optional extras for report.html: instant tooltips, highlighting a run in all plots and tables, sorting,
// and opening folded sections.
"use strict";
const hover = document.getElementById("hover");
const textOf = new WeakMap();

// Returns a point's tooltip. Removes its <title>, so that the browser's slower tooltip does not appear too.
function text(spot) {
  const title = spot.querySelector("title");
  if (title) {
    textOf.set(spot, title.textContent);
    title.remove();
  }
  return textOf.get(spot);
}

function mark(run) {
  for (const one of document.querySelectorAll("[data-run].on")) one.classList.remove("on");
  if (run === undefined) return;
  for (const one of document.querySelectorAll(`[data-run="${CSS.escape(run)}"]`)) one.classList.add("on");
}

function place(event) {
  const { offsetWidth: width, offsetHeight: height } = hover;
  hover.style.left = Math.max(4, Math.min(event.clientX + 14, innerWidth - width - 4)) + "px";
  hover.style.top = Math.max(4, Math.min(event.clientY + 14, innerHeight - height - 4)) + "px";
}

// Where a point was clicked. The page then scrolls under the pointer, which must not mark another run.
let clickedAt = null;

document.addEventListener("pointerover", (event) => {
  if (clickedAt !== null && Math.hypot(event.clientX - clickedAt.x, event.clientY - clickedAt.y) < 4) return;
  clickedAt = null;
  const run = event.target.closest("[data-run]");
  const spot = event.target.closest("circle[data-run]");
  mark(run?.dataset.run);
  hover.hidden = !spot;
  if (!spot) return;
  hover.textContent = text(spot);
  place(event);
});
document.addEventListener("pointermove", (event) => { if (!hover.hidden) place(event); });

function unfold(element) {
  const details = element?.closest("details");
  if (details) details.open = true;
}

function showSection(hash) {
  const heading = document.getElementById(hash.slice(1));
  unfold(heading);
  heading?.scrollIntoView();
}

// A second click on the same link fires no hashchange event.
for (const link of document.querySelectorAll("nav a")) link.addEventListener("click", () => showSection(link.hash));
addEventListener("hashchange", () => showSection(location.hash));
// Only unfold on load: the browser scrolls to the section, or restores the position after a reload.
if (location.hash) unfold(document.getElementById(location.hash.slice(1)));

const openedForPrint = [];
addEventListener("beforeprint", () => {
  openedForPrint.push(...document.querySelectorAll("details:not([open])"));
  for (const details of openedForPrint) details.open = true;
});
addEventListener("afterprint", () => {
  for (const details of openedForPrint.splice(0)) details.open = false;
});

document.addEventListener("click", (event) => {
  const spot = event.target.closest("circle[data-run]");
  const row = spot && document.querySelector(`tr[data-run="${CSS.escape(spot.dataset.run)}"]`);
  if (!row) return;
  clickedAt = { x: event.clientX, y: event.clientY };
  hover.hidden = true;
  mark(spot.dataset.run);
  unfold(row);
  row.scrollIntoView({ block: "center" });
});

// Orders cells numerically if both are numbers, otherwise alphabetically. Empty cells come last.
function compare(a, b) {
  if (a === "" || b === "") return (a === "") - (b === "");
  const [x, y] = [Number(a), Number(b)];
  return Number.isNaN(x) || Number.isNaN(y) ? a.localeCompare(b) : x - y;
}

for (const table of document.querySelectorAll("table.sortable")) {
  for (const header of table.tHead.rows[0].cells) {
    const button = document.createElement("button");
    button.type = "button";
    button.append(...header.childNodes);
    header.append(button);
    button.addEventListener("click", () => {
      const descending = header.getAttribute("aria-sort") === "ascending";
      for (const other of table.tHead.rows[0].cells) other.removeAttribute("aria-sort");
      header.setAttribute("aria-sort", descending ? "descending" : "ascending");
      const cell = (row) => row.cells[header.cellIndex].textContent;
      const rows = [...table.tBodies[0].rows].sort((a, b) => compare(cell(a), cell(b)));
      table.tBodies[0].append(...(descending ? rows.reverse() : rows));
    });
  }
}
document.documentElement.dataset.ready = "";
