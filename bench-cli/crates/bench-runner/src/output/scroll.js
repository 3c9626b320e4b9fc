// Keeps the sideways position of tables and plots when a page reloads itself. The browser restores only the page's own.
"use strict";
{
  const areas = [...document.querySelectorAll(".wide, .picture")];
  const stored = JSON.parse(sessionStorage.getItem(location.pathname) ?? "[]");
  areas.forEach((area, index) => area.scrollTo(stored[index] ?? 0, 0));
  addEventListener("pagehide", () => {
    sessionStorage.setItem(location.pathname, JSON.stringify(areas.map((area) => area.scrollLeft)));
  });
}
