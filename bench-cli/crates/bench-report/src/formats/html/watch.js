// Reloads a served report once a command has begun in its folder, or has replaced it.
"use strict";
{
  const { etag, seconds } = document.currentScript.dataset;
  setInterval(async () => {
    if (document.hidden) return;
    // The page stays readable after the server has ended.
    const answer = await fetch(location.pathname, { method: "HEAD" }).catch(() => null);
    if (answer && answer.headers.get("etag") !== etag) location.reload();
  }, seconds * 1000);
}
