"use strict";
// Decompresses the data of a large run, and then starts the viewer.
(async () => {
  for (const element of document.querySelectorAll("script[data-gzip]")) {
    const bytes = Uint8Array.from(atob(element.textContent), (character) => character.charCodeAt(0));
    const stream = new Response(bytes).body.pipeThrough(new DecompressionStream("gzip"));
    element.textContent = await new Response(stream).text();
  }
  const viewer = document.createElement("script");
  viewer.textContent = document.getElementById("viewer").textContent;
  document.body.append(viewer);
})();
