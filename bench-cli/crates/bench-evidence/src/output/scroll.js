// Keeps the keyboard's focus, and the sideways position of tables and plots, when a page reloads itself. The browser
// restores only the page's own position.
"use strict";
{
  const areas = [...document.querySelectorAll(".wide, .picture")];
  const { lefts = [], link } = JSON.parse(sessionStorage.getItem(location.pathname) ?? "{}");
  // The title of a sweep and one of its files have the same address.
  const nameOf = (element) => `${element.getAttribute("href")} ${element.textContent}`;
  areas.forEach((area, index) => area.scrollTo(lefts[index] ?? 0, 0));
  [...document.links].find((element) => nameOf(element) === link)?.focus({ preventScroll: true });

  addEventListener("pagehide", () => {
    const focused = document.activeElement;
    const state = { lefts: areas.map((area) => area.scrollLeft), link: focused?.href && nameOf(focused) };
    sessionStorage.setItem(location.pathname, JSON.stringify(state));
  });
}
